import { render } from 'preact';
import { Bench } from './bench';
import '../web/style/tokens.css';
import '../web/style/base.css';
import '../web/style/tables.css';
import '../web/style/flame.css';

const DEFAULT_NODES = 100_000;

const count = Number(new URLSearchParams(window.location.search).get('nodes')) || DEFAULT_NODES;
const root = document.getElementById('bench');
if (root) render(<Bench count={count} />, root);
