// What `streambus start` prints on a terminal once it is ready: the console's address, and what to try next.
import { existsSync } from 'node:fs'
import path from 'node:path'
import { type Config, localUrlOf } from '@streambus/broker/config'

export type GreetingRow = readonly [label: string, text: string]

export interface GreetingOptions {
  /** The configuration of the broker, or of a local cluster's first broker. */
  readonly config: Config
  /** The bound address of the admin port; null if it is disabled. */
  readonly admin: Config['adminListener']
  /** The bound address of the HTTP gateway, if it is enabled. */
  readonly http?: Config['httpListener']
  readonly workingDirectory: string
  /** Further rows, about a local cluster. */
  readonly rows?: readonly GreetingRow[]
}

const LABEL_WIDTH = 10
const WILDCARD_HOSTS = ['', '0.0.0.0', '::']
/** The address to which the example connects. */
const EXAMPLE_ADDRESS = { host: '127.0.0.1', port: 9092 }

export function greeting({ config, admin, http = null, workingDirectory, rows = [] }: GreetingOptions): string[] {
  const allRows: GreetingRow[] = []
  if (admin !== null) allRows.push(['Console', localUrlOf(admin)])
  if (http !== null) allRows.push(['HTTP', `${localUrlOf(http)}/topics/NAME`])
  // `npm run example` and the tutorial need a clone.
  const isInClone = ['examples/shop/main.js', 'packages/cli/bin/streambus.js'].every(file =>
    existsSync(path.join(workingDirectory, file))
  )
  if (isInClone && acceptsExample(config)) allRows.push(['Try', 'npm run example    (in a second terminal)'])
  if (isInClone) allRows.push(['Tutorial', 'docs/TUTORIAL.md'])
  else allRows.push(['Next', 'connect a Kafka client to the kafka address above'])
  allRows.push(...rows, ['Stop', 'Ctrl-C'])
  return ['', ...allRows.map(([label, text]) => `  ${label.padEnd(LABEL_WIDTH)}${text}`), '']
}

/** The example uses the default address, without TLS or authentication. */
function acceptsExample({ listeners, protocols, values }: Config): boolean {
  const index = listeners.findIndex(
    ({ host, port }) => port === EXAMPLE_ADDRESS.port && [EXAMPLE_ADDRESS.host, ...WILDCARD_HOSTS].includes(host)
  )
  return protocols[index] === 'PLAINTEXT' && values['authorizer.class.name'] === ''
}
