// `npm run bench mirror`: the rate, memory and lag of a mirror against MirrorMaker 2, and the time of a promotion.
import { parseArgs } from 'node:util'
import { createTopic, deleteTopic, withClient } from '@streambus/client'
import { type ClusterClient, parseBootstrap } from '@streambus/wire-client'
import { jars, KAFKA } from '../../tests/support/client-commands.ts'
import { BrokerProcess } from '../broker-process.ts'
import { count, runBench } from '../command-line.ts'
import { type Figures, record, table } from '../figures.ts'
import { bundledCommand } from '../footprint.ts'
import { peakResidentMb } from '../services/meters.ts'
import { withBenchClient } from '../topics.ts'
import { type Copier, type CopyJob, startMirror, startMirrorMaker } from './copiers.ts'
import { copyRate, fill, lagSamples, promotionMs, RECORD_BYTES, type Topic } from './measure.ts'

const HELP = `usage: npm run bench mirror -- --kafka HOST:PORT [options]

Copies 1 kB records from a running Apache Kafka to a new StreamBus broker, alternately with a mirror and with
MirrorMaker 2. Each copies a backlog in 12 partitions, and then 10,000 records/s in 100 partitions; the first fifth of
both is a warm-up. The mirror's 100 partitions are then promoted. The mirror's copying process is the whole broker.
Needs Linux and Java.

  --kafka HOST:PORT  the source
  --classpath PATH   MirrorMaker's libraries (default: Maven downloads those of 4.3.1)
  --mm2 NAME=VALUE   a MirrorMaker setting, such as target.producer.batch.size=262144; repeatable
  --megabytes N      the backlog (default 2000)
  --seconds N        the duration of the steady load (default 20)
  --repeats N        default 3
  --quick            100 MB, 3 seconds, one repeat: a smoke test`

const MIRROR_MAKER = 'MirrorMaker 2'
const BACKLOG: Topic = { name: `bench-${process.pid}-backlog`, partitions: 12 }

interface Options {
  readonly kafka: string
  readonly classpath: string | undefined
  readonly overrides: readonly string[]
  readonly records: number
  readonly seconds: number
  readonly repeats: number
}

interface Pass {
  readonly system: string
  readonly start: (job: CopyJob) => Copier | Promise<Copier>
}

function readOptions(): Options | null {
  const [flag, text] = [{ type: 'boolean', default: false }, { type: 'string' }] as const
  const sizes = { megabytes: text, seconds: text, repeats: text, quick: flag }
  const { values } = parseArgs({
    options: { kafka: text, classpath: text, mm2: { ...text, multiple: true }, ...sizes, help: flag }
  })
  const { kafka, classpath, mm2: overrides = [], quick } = values
  if (values.help) return null
  if (kafka === undefined) throw new Error('--kafka is required')
  const records = (count('megabytes', values.megabytes ?? (quick ? '100' : '2000')) * 1e6) / RECORD_BYTES
  const seconds = count('seconds', values.seconds ?? (quick ? '3' : '20'))
  return {
    kafka,
    classpath,
    overrides,
    records,
    seconds,
    repeats: count('repeats', values.repeats ?? (quick ? '1' : '3'))
  }
}

async function withTopic(source: ClusterClient, topic: Topic, run: () => Promise<void>): Promise<void> {
  await createTopic(source, { ...topic, replicationFactor: 1, configs: [] })
  try {
    await run()
  } finally {
    await deleteTopic(source, topic.name)
  }
}

async function measure(
  { system, start }: Pass,
  source: ClusterClient,
  options: Options,
  figures: Figures
): Promise<void> {
  const note = (name: string, unit: string, sample: number): void => record(figures, { name, system, unit }, sample)
  const steady = { name: `bench-${Date.now()}-steady`, partitions: 100 }
  const environment = { STREAMBUS_SCHEMA_REGISTRY_LISTENER: 'none' }
  const broker = await BrokerProcess.start({ main: bundledCommand(), environment })
  const run = async (target: ClusterClient): Promise<void> => {
    const copier = await start({ source: options.kafka, target: broker, topics: `${BACKLOG.name}|${steady.name}` })
    try {
      note('copy of the backlog', 'MB/s', await copyRate(target, BACKLOG, options.records))
      const lags = await lagSamples(source, target, steady, options.seconds)
      for (const [name, share] of Object.entries({ p50: 0.5, p99: 0.99, maximum: 1 }))
        note(`lag at 10,000 records/s, ${name}`, 'ms', lags[Math.ceil(lags.length * share) - 1] ?? Number.NaN)
      note('peak resident memory, copying process', 'MB', peakResidentMb(copier.pid))
      const pids = [...new Set([copier.pid, broker.pid])]
      note(
        'peak resident memory, with the broker',
        'MB',
        pids.reduce((sum, pid) => sum + peakResidentMb(pid), 0)
      )
      if (system !== MIRROR_MAKER) note('promotion of 100 partitions', 'ms', await promotionMs(target, steady))
    } finally {
      await copier.stop?.()
    }
  }
  try {
    await withTopic(source, steady, () => withBenchClient(broker.address, run))
  } finally {
    await broker.discard()
  }
}

await runBench(HELP, readOptions, async options => {
  const artifacts = ['connect-mirror', 'connect-runtime'].map(name => `${KAFKA}:${name}:4.3.1`)
  const classpath = options.classpath ?? (await jars([...artifacts, 'org.slf4j:slf4j-simple:1.7.36']))
  if (classpath === null) throw new Error('mvn is not on the PATH; use --classpath')
  const passes: Pass[] = [
    { system: 'mirror', start: startMirror },
    { system: MIRROR_MAKER, start: job => startMirrorMaker(job, classpath, options.overrides) }
  ]
  const figures: Figures = new Map()
  await withClient({ bootstrap: parseBootstrap(options.kafka), clientId: 'bench' }, source =>
    withTopic(source, BACKLOG, async () => {
      await fill(source, BACKLOG, options.records)
      for (let repeat = 0; repeat < options.repeats; repeat++)
        for (const pass of passes) await measure(pass, source, options, figures)
    })
  ).finally(() => console.log(table(figures, MIRROR_MAKER)))
})
