// Sends profiles to the server that its argument names.
const Pyroscope = require('@pyroscope/nodejs');
const { renderPage } = require('./lib/render');

Pyroscope.init({ serverAddress: process.argv[2], appName: 'web', wall: { collectCpuTime: true } });
Pyroscope.start();
const until = Date.now() + 1000;
while (Date.now() < until) renderPage(1000000);
Pyroscope.stop();
