// The workload of the recipe for source maps.
import { execSync } from 'node:child_process';

function fetchPrice(): void {
  execSync('sleep 1');
}

export function handleRequest(): void {
  fetchPrice();
}
