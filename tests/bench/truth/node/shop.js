// A small web application with express, Handlebars and markdown-it, profiled by @pyroscope/nodejs.
const Pyroscope = require('@pyroscope/nodejs').default;
const express = require('express');
const Handlebars = require('handlebars');
const MarkdownIt = require('markdown-it');

const PAGE_SIZE = 60;

Pyroscope.init({
  appName: process.env.PYROSCOPE_APPLICATION_NAME,
  serverAddress: process.env.PYROSCOPE_SERVER_ADDRESS,
  wall: { collectCpuTime: true },
});
Pyroscope.startWallProfiling();
if (process.env.PROFILE_MEMORY) Pyroscope.startHeapProfiling();

const converter = new MarkdownIt();
const page = Handlebars.compile(`<h1>Products</h1>
{{#each products}}<article><a href="/products/{{id}}">{{name}}</a> <b>{{cents}}</b>{{{description}}}</article>
{{/each}}`);

// Returns the lowest price of all discount tiers.
function price(id) {
  let lowest = 100000;
  for (let tier = 1; tier <= 1000; tier++) {
    lowest = Math.min(lowest, 500 + ((id * 7919 + tier * 104729) % (9000 + tier)));
  }
  return lowest;
}

function describe(id) {
  return converter.render(`A **sturdy** lamp, [model ${id}](/models/${id}).\n\n* brass & glass\n* *two* bulbs\n`);
}

function catalog(request) {
  const products = [];
  const first = Number(request.params.page) * PAGE_SIZE;
  for (let id = first; id < first + PAGE_SIZE; id++) {
    products.push({ id, cents: price(id), name: `Lamp <${id}>`, description: describe(id) });
  }
  return products.sort((a, b) => a.cents - b.cents);
}

function showProducts(request, response) {
  response.send(page({ products: catalog(request) }));
}

function listProducts(request, response) {
  response.json(catalog(request));
}

const app = express();
app.get('/products/:page', showProducts);
app.get('/api/products/:page', listProducts);
app.listen(Number(process.env.PORT), '127.0.0.1');

process.on('SIGTERM', async () => {
  await Pyroscope.stop();
  process.exit(0);
});
