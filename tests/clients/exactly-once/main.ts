// Real clients do their work exactly once while the broker is killed (`npm run test:long exactly-once`).
import { SeededPrng } from '@streambus/testkit'
import { exitWithUsage, parseOptions } from '../../../tools/script-options.ts'
import { Cleanup } from '../../faults/durability/cleanup.ts'
import { OUTAGES } from '../../faults/failover/ends.ts'
import { openRestartable } from '../compat/restartable.ts'
import { type Client, clients } from './clients.ts'
import { oneOfThree } from './one-of-three.ts'
import { runClient } from './run-client.ts'

const USAGE = `usage: npm run test:long exactly-once -- [options]

  --client NAME  repeatable; of ${clients.map(({ name }) => name).join(', ')} (default: all)
  --records N    default 100000
  --kills N      default 20
  --workers N    client processes that share the work; with more than 1, they are killed too (default 1)
  --brokers 1|3  default 1
  --how FAULT    with --brokers 3: ${Object.keys(OUTAGES).join(', ')} (default kill)
  --seed N       the random seed (default: from the clock)
  --verbose      prints each step`

const { values } = parseOptions(USAGE, {
  options: {
    client: { type: 'string', multiple: true },
    records: { type: 'string', default: '100000' },
    kills: { type: 'string', default: '20' },
    workers: { type: 'string', default: '1' },
    brokers: { type: 'string', default: '1' },
    how: { type: 'string', default: 'kill' },
    seed: { type: 'string', default: String(Date.now() % 2 ** 32) },
    verbose: { type: 'boolean', default: false }
  }
})
const amounts = {
  records: Number(values.records),
  kills: Number(values.kills),
  workers: Number(values.workers),
  seed: Number(values.seed)
}
const names = values.client ?? clients.map(({ name }) => name)
const end = OUTAGES[values.how]
const isOne = values.brokers === '1' && values.how === 'kill'
const isKnown = names.every(name => clients.some(client => client.name === name)) && (isOne || values.brokers === '3')
if (
  !isKnown ||
  end === undefined ||
  !Object.values(amounts).every(number => Number.isSafeInteger(number) && number >= 0)
)
  exitWithUsage(USAGE)

const endOf = end
const beganMs = performance.now()
const say = (line: unknown): void => {
  if (values.verbose) console.log(`${((performance.now() - beganMs) / 1000).toFixed(3)} ${String(line)}`)
}

console.log(`${amounts.records} records, ${amounts.kills} kills, --seed ${amounts.seed}`)
const cleanup = new Cleanup()
cleanup.onSignals()
let failures = 0
for (const client of clients) if (names.includes(client.name) && !(await checkClient(client))) failures++
process.exit(failures === 0 ? 0 : 1)

/** Also returns true if the client is skipped. */
async function checkClient(client: Client): Promise<boolean> {
  const canRun = client.canShare || amounts.workers === 1
  const command = canRun ? await client.command() : 'its work cannot be shared'
  const broker =
    typeof command === 'string'
      ? command
      : await (isOne ? openRestartable() : oneOfThree(new SeededPrng(amounts.seed), endOf, say))
  if (typeof command === 'string' || typeof broker === 'string') {
    console.log(`${client.name}: SKIPPED, ${typeof command === 'string' ? command : (broker as string)}`)
    return true
  }
  const close = cleanup.add('broker', () => broker.close())
  try {
    const { problems, kills, seconds, transactions } = await runClient(broker, client, { command, amounts, say })
    const verdict = problems.length === 0 ? `exact in ${transactions} transactions` : 'WRONG'
    console.log(`${client.name}: ${verdict}, ${kills} kills, ${seconds.toFixed(0)} s`)
    for (const problem of problems) console.log(problem.replaceAll(/^/gm, '  '))
    return problems.length === 0
  } catch (error) {
    console.log(`${client.name}: FAILED, ${(error as Error).stack}`)
    return false
  } finally {
    await close()
  }
}
