// `npm run test:long compat`: runs the client compatibility tests with their own vitest configuration.
import path from 'node:path'
import { pathToFileURL } from 'node:url'
import { parseOptions } from '../../../tools/script-options.ts'

const USAGE = `usage: npm run test:long compat -- [FILE…] [vitest options]

Runs the scenarios of tests/clients/compat/SCENARIOS.md with each client that is installed. To run them against
another broker, such as Apache Kafka, set STREAMBUS_COMPAT_BOOTSTRAP=HOST:PORT.

  FILE     only test files whose path contains FILE
  -t TEXT  only tests whose name matches TEXT`

parseOptions(USAGE, { strict: false })
const vitest = path.join(import.meta.dirname, '../../../node_modules/vitest/vitest.mjs')
process.argv.splice(1, 1, vitest, 'run', '--config', path.join(import.meta.dirname, 'vitest.config.ts'))
await import(pathToFileURL(vitest).href)
