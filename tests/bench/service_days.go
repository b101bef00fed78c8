package main

import (
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"syscall"
	"time"
)

const ticksOfHour = int(time.Hour / usualInterval)

// serviceDays are some days of one large service. One hour is pushed, and all others are copies of it. Each day has its
// own pods and version. The description is stored beside the bucket.
type serviceDays struct {
	serviceShape
	Seed uint64
	End  time.Time
	// PoolCPU has the nanoseconds of each of the profiles from which the pods choose.
	PoolCPU []int64
}

func (d *serviceDays) newestDay() time.Time { return d.End.Add(-day) }

// releaseName is the version of a day, and a part of the names of its pods.
func releaseName(daysAgo int) string { return fmt.Sprint("release-", lastDeploy-daysAgo) }

// store fills the bucket of the server with this name.
func (d *serviceDays) store(b *bench, name string) {
	st := newStage(b)
	hour := emptyServer(b, name+"-hour")
	d.pushHour(hour)
	hour.merge("1h")

	var hours []change
	for n := range time.Duration(24) {
		hours = append(hours, change{ShiftNanos: n * time.Hour, HourNanos: d.newestDay().UnixNano()})
	}
	oneDay := emptyServer(b, name+"-day")
	st.fill("blocks", hour, oneDay, hours)
	stored := oneDay.merge("1h,24h")
	st.say("a day has %s, %s MB", byLevel(stored.blocks), figure(stored.bytes/1e6))

	var days []change
	for ago := range d.Days {
		days = append(days, change{ShiftNanos: -time.Duration(ago) * day, Renames: renames{releaseName(0): releaseName(ago)}})
	}
	all := emptyServer(b, name)
	st.fill("blocks", oneDay, all, days)
	if !d.LacksSummaries {
		oneDay.flags = slices.Concat([]string{alwaysSummarise}, oneDay.flags)
		_, spent, _ := oneDay.compactAndSummarise()
		st.say("its summaries: %v", spent)
		oneDay.checkSummariesExist(d.newestDay())
		st.fill("summaries", oneDay, all, days)
	}
	st.discard(hour)
	st.discard(oneDay)
	st.finish("making the data")
}

// emptyServer removes what an interrupted run has left.
func emptyServer(b *bench, name string) *server {
	check(os.RemoveAll(historyServer(b, name).dir))
	return historyServer(b, name)
}

// drawPool returns profiles of a captured web service, each with different stacks.
func (d *serviceDays) drawPool(c corpus) (pool []*pprof) {
	captured := c.profile(orderedPrograms(c)[0], streamKinds[kindCPU].file)
	if len(captured.samples) < d.Stacks {
		abortf("the CPU profile of the corpus has fewer than %d stacks", d.Stacks)
	}
	r := rand.New(rand.NewPCG(d.Seed, 0))
	for range largePool {
		p := profile{sampleTypes: []valueType{cpuTime}, periodType: cpuTime, period: cpuPeriod, duration: usualInterval,
			mappings: captured.mappings, locations: captured.locations, functions: captured.functions}
		var total int64
		for i, at := range r.Perm(len(captured.samples))[:d.Stacks] {
			// A pod uses about half a core.
			cpu := (1 + r.Int64N(int64(1500/d.Stacks))) * cpuPeriod
			drawn := sample{stack: captured.samples[at].stack, values: []int64{cpu}}
			if d.SpanNames > 0 {
				drawn.spanName = "GET " + endpointName(i%d.SpanNames)
			}
			p.samples = append(p.samples, drawn)
			total += cpu
		}
		pool = append(pool, encode(&p, variation{}))
		d.PoolCPU = append(d.PoolCPU, total)
	}
	return pool
}

// profileAt returns the index in the pool, and the start within the hour. Each pod has its own phase, and some jitter.
func (d *serviceDays) profileAt(pod, tick int) (int, time.Duration) {
	hash := mix(uint64(pod), uint64(tick))
	phase := 14 * offset(0, uint64(pod))
	jitter := time.Duration(hash>>32) % time.Millisecond
	return int(hash % largePool), time.Duration(tick)*usualInterval + phase + jitter
}

// pushHour starts the server, and leaves it stopped.
func (d *serviceDays) pushHour(s *server) {
	pool := d.drawPool(openCorpus(s.bench.corpus))
	var pods []*series
	for pod := range d.Pods {
		pods = append(pods, newSeries("__name__", "process_cpu", "service_name", largeServiceName, "namespace", "shop",
			"zone", realZone(uint64(pod)), "version", releaseName(0), "pod", fmt.Sprintf("%s-%04d", releaseName(0), pod)))
	}
	s.start(withoutCompaction)
	for tick := range ticksOfHour {
		var request []byte
		for pod, series := range pods {
			index, start := d.profileAt(pod, tick)
			request = putSeries(request, series.labels, pool[index].gzip(d.newestDay().Add(start), nil))
			if len(request) > 1<<20 || pod == len(pods)-1 {
				check(s.pushPatiently(request))
				request = nil
			}
		}
	}
	s.stop(syscall.SIGTERM)
}

// cores returns the mean CPU in a range. It counts the part of each profile that is within it, and watches no function.
func (d *serviceDays) cores(start, end time.Time) (all, inFunction float64) {
	length := end.Sub(start)
	for hour := d.End.Add(-time.Duration(d.Days) * day); hour.Before(d.End); hour = hour.Add(time.Hour) {
		sinceStart := hour.Sub(start)
		for pod := range d.Pods {
			for tick := range ticksOfHour {
				index, inHour := d.profileAt(pod, tick)
				from := sinceStart + inHour
				within := max(min(from+usualInterval, length)-max(from, 0), 0)
				all += float64(within) * float64(d.PoolCPU[index])
			}
		}
	}
	return all / float64(usualInterval) / float64(length), 0
}
