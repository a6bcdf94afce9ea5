// `npm run bench remote`: tiered storage and the continuous backup, on a MinIO that it starts.
import { execFile } from 'node:child_process'
import { fileURLToPath } from 'node:url'
import { parseArgs, promisify } from 'node:util'
import { type Minio, startMinio } from '../../tests/faults/remote/minio.ts'
import { count, runBench } from '../command-line.ts'
import { type Figures, record, table } from '../figures.ts'
import { putsPerMinute, replaceSeconds } from './cluster.ts'
import { MB, withPrefix } from './setup.ts'
import { coldReads, produceRate } from './throughput.ts'

const HELP = `usage: npm run bench remote -- [options]

Needs Linux, MinIO (see docs/TIERED-STORAGE.md) and 45 GB of free disk.

  --passes A,B  default: all
                  upload   produce throughput of one broker, without tiering and with it
                  paced    the same at 100 MB/s, which leaves CPU time for the uploads
                  read     one consumer of segments that are only in the store, against a plain download
                  replace  a broker with an empty disk rejoins the ISR of a partition with 20 GB tiered
                  puts     PUTs per minute for 1,000 slow partitions on three brokers
                  memory   the memory that 100,000 remote segments add to a broker
  --repeats N   of the first three passes (default 3)
  --quick       a twentieth of the sizes, one repeat: a smoke test`

const BASELINE = 'baseline'
const OWN = 'tiered'
const PACED_MB_PER_SECOND = 100

interface Run {
  readonly minio: Minio
  readonly repeats: number
  /** The fraction of the full sizes. */
  readonly share: number
  readonly note: (name: string, system: string, unit: string, sample: number) => void
}

async function measureUploads({ minio, repeats, share, note }: Run, rate: number | null): Promise<void> {
  const durationMs = Math.max(10_000 * share, 2_000)
  const measure = (url: string) => produceRate(url, durationMs, rate)
  const prefix = rate === null ? '' : 'paced: '
  const systems = {
    [BASELINE]: () => measure(''),
    'tiered, MinIO': () => withPrefix(minio, null, measure),
    'tiered, discarding store': () => withPrefix(minio, { delayMs: 0, isDiscarding: true }, measure)
  }
  for (let repeat = 0; repeat < repeats; repeat++) {
    for (const [system, run] of Object.entries(systems)) {
      const { mbPerSecond, uploadedShare, cpuMsPerGb, mainCpuMsPerGb } = await run()
      note(`${prefix}produce`, system, 'MB/s', mbPerSecond)
      note(`${prefix}the broker's CPU time`, system, 'ms/GB', cpuMsPerGb)
      note(`${prefix}the main thread's CPU time`, system, 'ms/GB', mainCpuMsPerGb)
      if (system !== BASELINE) note(`${prefix}uploaded meanwhile`, system, '%', uploadedShare * 100)
    }
  }
}

const PASSES: Readonly<Record<string, (run: Run) => Promise<void>>> = {
  upload: run => measureUploads(run, null),
  paced: run => measureUploads(run, PACED_MB_PER_SECOND),
  async read({ minio, repeats, share, note }) {
    for (const delayMs of [0, 50]) {
      const proxy = delayMs === 0 ? null : { delayMs, isDiscarding: false }
      for (const [plain, cold] of await withPrefix(minio, proxy, url => coldReads(url, 2e9 * share, repeats))) {
        note(`cold read, ${delayMs} ms added`, BASELINE, 'MB/s', plain)
        note(`cold read, ${delayMs} ms added`, OWN, 'MB/s', cold)
      }
    }
  },
  async replace({ minio, share, note }) {
    const seconds = await withPrefix(minio, null, url => replaceSeconds(url, 20e9 * share))
    note(`replace a broker, ${20 * share} GB tiered`, OWN, 's', seconds)
  },
  async puts({ minio, share, note }) {
    const rate = await withPrefix(minio, null, url => putsPerMinute(url, 1_000 * share, Math.max(2 * share, 0.5)))
    note(`${1_000 * share} slow partitions`, OWN, 'PUTs/min', rate)
  },
  async memory({ minio, share, note }) {
    const script = fileURLToPath(new URL('./segment-memory.ts', import.meta.url))
    const { stdout } = await withPrefix(minio, null, url =>
      promisify(execFile)(process.execPath, ['--expose-gc', script, url, String(100_000 * share)])
    )
    note(`${100_000 * share} remote segments`, OWN, 'MB', Number(stdout) / MB)
  }
}

function readOptions(): (Pick<Run, 'repeats' | 'share'> & { readonly passes: readonly string[] }) | null {
  const flag = { type: 'boolean', default: false } as const
  const { values } = parseArgs({
    options: { passes: { type: 'string' }, repeats: { type: 'string' }, quick: flag, help: flag }
  })
  if (values.help) return null
  const passes = values.passes?.split(',') ?? Object.keys(PASSES)
  const unknown = passes.find(pass => !Object.hasOwn(PASSES, pass))
  if (unknown !== undefined) throw new Error(`--passes: there is no pass ${unknown}`)
  const repeats = count('repeats', values.repeats ?? (values.quick ? '1' : '3'))
  return { passes, repeats, share: values.quick ? 0.05 : 1 }
}

await runBench(HELP, readOptions, async options => {
  const minio = await startMinio()
  Object.assign(process.env, minio.env)
  const figures: Figures = new Map()
  const note: Run['note'] = (name, system, unit, sample) => record(figures, { name, system, unit }, sample)
  try {
    for (const pass of options.passes) await PASSES[pass]?.({ ...options, minio, note })
  } finally {
    await minio.stop()
    console.log(table(figures, BASELINE))
  }
})
