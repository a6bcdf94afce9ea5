// Real producers meet a fault at each of their requests (`npm run test:long producer-faults`).
import { SpawnedBroker } from '@streambus/testkit'
import { exitWithUsage, parseOptions } from '../../../tools/script-options.ts'
import { Cleanup } from '../../faults/durability/cleanup.ts'
import { LineProcess } from '../compat/groups/line-process.ts'
import { CLIENTS, type Client } from './clients.ts'
import { type RunOptions, runClient } from './run-client.ts'

const USAGE = `usage: npm run test:long producer-faults -- [options]

  --client NAME     repeatable; of ${CLIENTS.map(({ name }) => name).join(', ')} (default: all)
  --pairs N         scenarios with two random faults, besides all with one (default 100)
  --sample N        runs only N random scenarios of each client
  --only REGEXP     runs only the scenarios whose label matches
  --kafka HOST:PORT uses a single Apache Kafka broker instead of StreamBus
  --seed N          the random seed (default: from the clock)
  --trace           prints the requests and results of each scenario that is wrong or needs a new producer`

const { values } = parseOptions(USAGE, {
  options: {
    client: { type: 'string', multiple: true },
    pairs: { type: 'string', default: '100' },
    sample: { type: 'string', default: String(Number.MAX_SAFE_INTEGER) },
    only: { type: 'string', default: '' },
    kafka: { type: 'string' },
    seed: { type: 'string', default: String(Date.now() % 2 ** 32) },
    trace: { type: 'boolean', default: false }
  }
})
const amounts = { seed: Number(values.seed), pairs: Number(values.pairs), sample: Number(values.sample) }
const names = values.client ?? CLIENTS.map(({ name }) => name)
const isKnown = names.every(name => CLIENTS.some(client => client.name === name))
if (!isKnown || !Object.values(amounts).every(number => Number.isSafeInteger(number) && number >= 0))
  exitWithUsage(USAGE)

console.log(`--seed ${amounts.seed}`)
const cleanup = new Cleanup()
cleanup.onSignals()
const broker = values.kafka === undefined ? await SpawnedBroker.start() : null
const stopBroker = cleanup.add('broker', async () => broker?.stop())
const options: RunOptions = {
  ...amounts,
  bootstrap: broker?.bootstrap ?? values.kafka ?? '',
  isStreamBus: broker !== null,
  only: new RegExp(values.only)
}
let failures = 0
try {
  for (const client of CLIENTS) if (names.includes(client.name) && !(await checkClient(client))) failures++
} finally {
  await stopBroker()
}
process.exit(failures === 0 ? 0 : 1)

/** Also returns true if the client is skipped. */
async function checkClient(client: Client): Promise<boolean> {
  const command = await client.command()
  if (typeof command === 'string') {
    console.log(`${client.name}: SKIPPED, ${command}`)
    return true
  }
  const host = await LineProcess.open(command)
  if (host === null) throw new Error(`${command.join(' ')} has exited at its start`)
  const stopClient = cleanup.add(client.name, () => host.kill())
  const running = runClient(client, host, options)
  await Promise.allSettled([running])
  await stopClient()
  const results = await running
  const wrong = results.filter(({ problems }) => problems.length > 0)
  const injected = results.filter(({ isInjected }) => isInjected).length
  const replaced = results.filter(({ producerCount }) => producerCount > 1)
  console.log(
    `${client.name}: ${wrong.length === 0 ? 'exact' : `${wrong.length} WRONG`} in ${results.length} scenarios; ` +
      `${injected} met a fault, ${replaced.length} needed a new producer`
  )
  for (const { label, problems, trace } of values.trace ? new Set([...wrong, ...replaced]) : wrong) {
    console.log(`  ${label}: ${problems.join('; ') || 'a new producer'}`)
    if (values.trace) console.log(trace.map(line => `      ${line}`).join('\n'))
  }
  return wrong.length === 0 && injected > 0
}
