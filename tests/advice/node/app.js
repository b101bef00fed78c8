// A worker with well-known waste, or with its remedies. See ../README.md.
const crypto = require('node:crypto');
const fs = require('node:fs');
const https = require('node:https');
const Pyroscope = require('@pyroscope/nodejs');
const Ajv = require('ajv');
const ejs = require('ejs');
const Handlebars = require('handlebars');
const jwt = require('jsonwebtoken');
const pino = require('pino');
const winston = require('winston');

const wasteful = process.argv[2] === 'wasteful';
const PAGE = '<h1>{{title}}</h1>{{#each items}}<li>{{this}}</li>{{/each}}';
const MAIL = '<h1><%= title %></h1><% for (const item of items) { %><li><%= item %></li><% } %>';
const CART = { title: 'Cart', items: ['a', 'b'] };
const schema = () => ({ type: 'object', properties: { id: { type: 'integer' }, name: { type: 'string' } } });
const pem = fs.readFileSync(process.env.KEY_FILE, 'utf8');

const page = Handlebars.compile(PAGE);
const mail = ejs.compile(MAIL);
const validator = new Ajv().compile(schema());
const key = crypto.createPrivateKey(pem);
const agent = new https.Agent({ keepAlive: !wasteful });
const level = wasteful ? 'debug' : 'warn';
const orders = pino({ level }, pino.destination('/dev/null'));
const payments = winston.createLogger({
  level,
  transports: [
    new winston.transports.Stream({
      stream: new (require('node:stream').Writable)({ write: (_, __, done) => done() }),
    }),
  ],
});

function render() {
  return (wasteful ? Handlebars.compile(PAGE) : page)(CART);
}

function notify() {
  return wasteful ? ejs.render(MAIL, CART) : mail(CART);
}

function validate() {
  return (wasteful ? new Ajv().compile(schema()) : validator)({ id: 1 });
}

function sign() {
  return jwt.sign({ sub: 'ann' }, wasteful ? pem : key, { algorithm: 'RS256' });
}

function fetchPrice() {
  return new Promise((done) =>
    https.get(process.env.PRICES_URL, { agent }, (response) => response.resume().on('end', done)),
  );
}

function auditOrder() {
  for (let i = 0; i < 20; i++) orders.debug({ cart: CART, i }, 'order');
  return crypto.createHash('sha256').update(pem).digest();
}

function auditPayment() {
  for (let i = 0; i < 20; i++) if (payments.isDebugEnabled()) payments.debug('payment', { cart: CART, i });
  return crypto.createHash('sha256').update(pem).digest();
}

async function main() {
  Pyroscope.init({
    serverAddress: process.argv[3],
    appName: `node-${process.argv[2]}`,
    flushIntervalMs: 5000,
    wall: { samplingDurationMs: 5000, collectCpuTime: true },
  });
  Pyroscope.start();
  const handlers = [render, render, notify, notify, notify, validate, sign, sign, sign, sign, sign];
  handlers.push(fetchPrice, fetchPrice, fetchPrice, fetchPrice, fetchPrice);
  handlers.push(auditOrder, auditOrder, auditOrder, auditOrder, auditPayment, auditPayment, auditPayment, auditPayment);
  for (const end = Date.now() + 22000; Date.now() < end; ) {
    for (const handle of handlers) {
      for (const until = Date.now() + 23; Date.now() < until; ) await handle();
    }
  }
  process.exit(0);
}

main();
