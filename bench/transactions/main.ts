// `npm run bench transactions`: measures many transactional ids and open transactions, and the start after a kill -9.
import { parseArgs } from 'node:util'
import { type Figures, record, table } from '../figures.ts'
import { machineLine, readMachine } from '../machine.ts'
import { FULL, measureTransactions, TINY, type TransactionFigures } from './measure.ts'

const HELP = `usage: npm run bench transactions -- [options]

100,000 known transactional ids, and 10,000 of them with an open transaction.

  --ids N, --open N  the number of ids, and of open transactions
  --quick            200 ids, 50 open transactions, one repeat
  --repeats N        default 3`

const NAMES: Readonly<Record<keyof TransactionFigures, readonly [name: string, unit: string]>> = {
  emptyReadyMs: ['ready, no ids', 'ms'],
  emptyCpuMs: ['CPU time until then, no ids', 'ms'],
  emptyMib: ['memory, no ids', 'MiB'],
  initMs: ['all ids made', 'ms'],
  knownMib: ['memory, ids known', 'MiB'],
  beginMs: ['all transactions begun', 'ms'],
  openMib: ['memory, transactions open', 'MiB'],
  readyMs: ['after kill -9: ready', 'ms'],
  firstCommitMs: ['after kill -9: a new transaction committed', 'ms'],
  firstCpuMs: ['after kill -9: CPU time until then', 'ms'],
  oldCommitMs: ['after kill -9: one from before committed', 'ms'],
  restartedMib: ['after kill -9: memory', 'MiB'],
  commitMs: ['all others committed', 'ms']
}

const { values } = parseArgs({
  options: {
    ids: { type: 'string' },
    open: { type: 'string' },
    quick: { type: 'boolean', default: false },
    repeats: { type: 'string', default: '3' },
    help: { type: 'boolean', default: false }
  }
})
if (values.help) console.log(HELP)
else {
  const { ids, open, partitions } = values.quick ? TINY : FULL
  const sizes = { ids: Number(values.ids ?? ids), open: Number(values.open ?? open), partitions }
  const figures: Figures = new Map()
  console.log(machineLine(readMachine()))
  for (let repeat = 0; repeat < (values.quick ? 1 : Number(values.repeats)); repeat++) {
    const measured = await measureTransactions(sizes)
    for (const [key, [name, unit]] of Object.entries(NAMES)) {
      record(figures, { name, system: 'ours', unit }, measured[key as keyof TransactionFigures])
    }
  }
  console.log(table(figures, 'ours'))
}
