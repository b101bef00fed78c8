// See split.cpp.
let sink = 0;
let steps = 0;

function cpuNanos() {
  const { user, system } = process.cpuUsage();
  return (user + system) * 1000;
}

function spin(tenths) {
  for (const end = cpuNanos() + tenths * 7300000; cpuNanos() < end; steps++) {
    for (let i = 0; i < 100000; i++) sink = (sink * 31 + i) | 0;
  }
}

function half() {
  spin(5);
}

function third() {
  spin(3);
}

function fifth() {
  spin(2);
}

console.log('started');
while (cpuNanos() < process.argv[2] * 1e9) {
  half();
  third();
  fifth();
}
console.log(cpuNanos());
console.log(String(steps));
