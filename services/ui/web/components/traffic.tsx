import type { TrafficLine } from '../api/answers';

/** The name of an endpoint keeps its case. */
function asSentence({ endpoint, text }: TrafficLine): string {
  return endpoint === undefined ? `${text.charAt(0).toUpperCase()}${text.slice(1)}.` : `${endpoint} ${text}.`;
}

/** The server's statements about the requests of a comparison or a finding. */
export function Traffic({ lines }: { lines: readonly TrafficLine[] }) {
  return <>{lines.map(asSentence).join(' ')}</>;
}
