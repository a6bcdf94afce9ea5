// `npm run drill -- [list | <drill>]`: injects a fault that makes alerts fire on a test broker, and then undoes it.
// With --prometheus it prints the alerts' states, and exits with 1 if an alert does not fire in time.
import { parseArgs } from 'node:util'
import { nodeClock } from '@streambus/base/node'
import { ADMIN_OPTION, BOOTSTRAP_OPTION, brokerOf, findAdminPort, onInterrupt } from '@streambus/cli'
import { formatAddress, parseBootstrap } from '@streambus/wire-client'
import { missingOption } from './drill/needs.ts'
import { playDrill } from './drill/play.ts'
import { DrillError } from './drill/scenario.ts'
import { scenarios } from './drill/scenarios.ts'
import { suppressWarnings } from './drill/warnings.ts'

/** The timeout of the request that discovers the broker's admin port. */
const DISCOVERY_TIMEOUT_MS = 5_000

const USAGE = `npm run drill -- [list | <drill>] [options]

  ${BOOTSTRAP_OPTION.flags}  ${BOOTSTRAP_OPTION.help}
  ${ADMIN_OPTION.flags}       ${ADMIN_OPTION.help}
  --prometheus <url>             says what becomes of the alerts, and ends when all fire
  --minutes <n>                  how long at most (until the last alert of the drill fires)
  --pid <n>                      the broker's process on this machine: ss -ltnp 'sport = :8080'
  --fill <directory>             a directory on the filesystem of a log directory
`

function listDrills(): void {
  console.log(USAGE)
  for (const { name, does, alerts, minutes, needs } of scenarios) {
    const options = needs.map(option => ` --${option} …`).join('')
    console.log(`${name}${options}\n  ${does}\n  ${alerts.join(', ')} within ${minutes} minutes\n`)
  }
}

function optionsOf(args: readonly string[]) {
  try {
    return parseArgs({
      args: [...args],
      allowPositionals: true,
      options: {
        bootstrap: { type: 'string', short: 'b' },
        admin: { type: 'string' },
        prometheus: { type: 'string' },
        minutes: { type: 'string' },
        pid: { type: 'string' },
        fill: { type: 'string' }
      }
    })
  } catch (error) {
    throw new DrillError(`${(error as Error).message}; npm run drill -- list shows what there is`)
  }
}

/** The bootstrap servers and admin URL of the drill's broker. Throws DrillError for an invalid address. */
async function resolveAddresses(given: { readonly bootstrap?: string; readonly admin?: string }) {
  const named = { ...brokerOf(process.env), ...given }
  try {
    const bootstrap = parseBootstrap(named.bootstrap).map(formatAddress).join()
    const { admin } = named
    const options = { bootstrap, timeout: DISCOVERY_TIMEOUT_MS, ...(admin !== undefined && { admin }) }
    const { address } = await findAdminPort({ options, io: { clock: nodeClock } })
    return { bootstrap, adminUrl: address === null ? null : `http://${formatAddress(address)}` }
  } catch (error) {
    throw new DrillError((error as Error).message)
  }
}

/** Returns the exit code. Throws DrillError. */
async function main(args: readonly string[]): Promise<number> {
  const { values, positionals } = optionsOf(args)
  const [name = 'list'] = positionals
  if (name === 'list') {
    listDrills()
    return 0
  }
  const scenario = scenarios.find(({ name: known }) => known === name)
  if (scenario === undefined) {
    throw new DrillError(`there is no drill ${name}; it is one of ${scenarios.map(known => known.name).join(', ')}`)
  }
  const minutes = Number(values.minutes ?? scenario.minutes)
  if (!(minutes > 0)) throw new DrillError(`--minutes is ${values.minutes}; a number above 0 is expected`)
  const missing = missingOption(scenario, values)
  if (missing !== null) throw new DrillError(missing)
  const end = new AbortController()
  onInterrupt(() => end.abort(), { source: process, clock: nodeClock })
  return playDrill({
    scenario,
    stage: {
      ...(await resolveAddresses(values)),
      pid: values.pid === undefined ? null : Number(values.pid),
      fill: values.fill ?? null,
      signal: end.signal,
      say: text => console.log(`${new Date().toISOString()} ${text}`)
    },
    limitMs: minutes * 60_000,
    prometheusUrl: values.prometheus ?? null
  })
}

// KafkaJS sets timers with negative delays, which Node warns about.
suppressWarnings(new Set(['TimeoutNegativeWarning']))
try {
  process.exitCode = await main(process.argv.slice(2))
} catch (error) {
  if (!(error instanceof DrillError)) throw error
  console.error(`drill: ${error.message}`)
  process.exitCode = 1
}
