//! The help on the conditions of `--fail-if`.

pub(super) const CONDITIONS: &str = "\
Conditions of --fail-if:

  --fail-if 'regression>5%'  suits canaries, services and runs that end. It does not depend on the number of instances,
                             and ignores noise and code that was renamed or inlined. It is one of three:

    slower>N%      the slower functions together add more than N % to the cost of the baseline. Load does not count.
    cost>N%        the cost of an instance grew by more than N % and beyond noise, also if load is the reason.
                   With more instances, it is also true if the total did, and slower>N% is true
    regression>N%  slower>N% is true, or the sides ran at the same time and cost>N% is true

With counts of requests, a busier endpoint is not slower, and regression>N% includes a growth of all requests from 20 %.
If the traffic differs too, and is no likely reason for that growth, the exit code is 9.

Two files or finished commands did the same work, so their measured total decides. regression>N% is true if it grew by
more than N %, and either the slower functions add that much too, or it grew by 20 %, which a machine seldom causes.
A benchmark of fixed time is judged by the time of an iteration that its tool has printed. Without that, the exit code is 9.
It is also 9 if the verdict may come from a compiler in the runs, or rests only on Go's scheduler and the kernel.
If the server has refused profiles of a side, every condition is undecided, and the exit code is 9.

The other conditions compare plain sums, or the means of a gauge, including noise. If the sides were not profiled
equally long, use only pp.
For a benchmark on a steady machine, add 'total>N%': it also fails on a small growth of all functions alike.

  CONDITION = VALUE (> | >= | < | <=) NUMBER [UNIT]
  VALUE     = total              the complete profile
            | FUNCTION self      the function without its callees
            | FUNCTION total     the function with its callees
            | * self | * total   any function

  NUMBER is the change from left to right; of sides that differ only in time, the earlier one is left.
  It is negative if the value decreased. UNIT is one of:
    %                       percent of the left value; infinite if that is 0
    pp                      percentage points of the share of the profile, which does not depend on load
    ns us ms s min h        time, for profiles of time
    B kB MB GB KiB MiB GiB  bytes, for profiles of bytes
    none                    the unit of the profile

  --fail-if 'total>10%'             the profile grew by more than 10 %
  --fail-if 'main.work self>5pp'    the share of main.work itself grew by more than 5 percentage points
  --fail-if '* total>2pp'           the share of any function with its callees grew by more than 2 percentage points
  --fail-if 'cache.Get total<-50%'  cache.Get and its callees lost more than half of their value

A function that is on neither side has not changed. A warning names it.";
