// `npm run bench idle`: the CPU time and memory of an idle broker, and how long its tasks block the event loop.
import fs from 'node:fs'
import { stripTypeScriptTypes } from 'node:module'
import net from 'node:net'
import path from 'node:path'
import { text } from 'node:stream/consumers'
import { setTimeout as sleep } from 'node:timers/promises'
import { withCleanup } from '../../tests/faults/durability/cleanup.ts'
import { parseOptions } from '../../tools/script-options.ts'
import { BrokerProcess } from '../broker-process.ts'
import { count, runBench } from '../command-line.ts'
import { columns, type Figures, record } from '../figures.ts'
import { bundledCommand } from '../footprint.ts'
import { type Aim, formatVerdicts, markdown, STREAMBUS } from '../kafka/aims.ts'
import { cpuSeconds } from '../overhead/cpu-time.ts'
import { temporaryDirectory } from '../temporary-directory.ts'
import { type ProbeReport, SOCKET_VARIABLE } from './probe.ts'
import { SHAPES } from './shapes.ts'

const HELP = `usage: npm run bench idle -- [options]

Starts a bundled single broker for each shape and checkout, fills it, and lets it rest. Then it measures all brokers at
the same time: first their CPU time and memory, and then, with a probe, the CPU time of each periodic task in each turn
of the event loop. Takes 13 minutes. Needs Linux.

  --shapes LIST     empty; topics: 500 topics of 10 partitions with a record each, and 500 groups with offsets;
                    clients: 1,000 connections, each with its own client id (default: empty,topics,clients)
  --checkout PATH   another installed checkout or package of StreamBus; repeatable
  --rest-seconds N  default 150, after which the writes are in the segments and checkpoints
  --idle-seconds N  of each of the two measurements (default 300, the interval of retention)
  --quick           a hundredth of the sizes and a second for each step, to check that the benchmark runs`

const LISTED_TASKS = 8
const AIMS: readonly Aim[] = [
  { figure: 'empty, CPU', of: null, atMost: 0.5 },
  { figure: 'topics, CPU', of: null, atMost: 2 },
  { figure: 'topics, resident memory', of: null, atMost: 200 },
  ...Object.keys(SHAPES).map(shape => ({ figure: `${shape}, longest block by a task`, of: null, atMost: 5 }))
]

interface Options {
  readonly shapes: readonly string[]
  readonly checkouts: readonly string[]
  readonly restMs: number
  readonly idleMs: number
  readonly scale: number
}

interface Subject {
  readonly shape: string
  readonly system: string
  readonly broker: BrokerProcess
  readonly socketPath: string
}

function readOptions(): Options {
  const { values } = parseOptions(HELP, {
    options: {
      shapes: { type: 'string', default: Object.keys(SHAPES).join() },
      checkout: { type: 'string', multiple: true, default: [] },
      'rest-seconds': { type: 'string', default: '150' },
      'idle-seconds': { type: 'string', default: '300' },
      quick: { type: 'boolean', default: false }
    }
  })
  const shapes = values.shapes.split(',')
  const unknown = shapes.find(shape => !Object.hasOwn(SHAPES, shape))
  if (unknown !== undefined) throw new Error(`--shapes ${unknown}: choose from ${Object.keys(SHAPES).join(', ')}`)
  const msOf = (flag: 'rest-seconds' | 'idle-seconds'): number => (values.quick ? 1 : count(flag, values[flag])) * 1000
  return {
    shapes,
    checkouts: values.checkout.map(checkout => path.resolve(checkout)),
    restMs: msOf('rest-seconds'),
    idleMs: msOf('idle-seconds'),
    scale: values.quick ? 0.01 : 1
  }
}

/** Loading TypeScript would add its compiler to the broker's memory. */
function writeProbe(directory: string): string {
  const file = path.join(directory, 'probe.mjs')
  fs.writeFileSync(file, stripTypeScriptTypes(fs.readFileSync(path.join(import.meta.dirname, 'probe.ts'), 'utf8')))
  return file
}

async function measure({ shape, system, broker, socketPath }: Subject, ms: number, figures: Figures): Promise<string> {
  const note = (name: string, unit: string, value: number): void => {
    console.error(`${system}: ${shape}, ${name}: ${value.toFixed(2)} ${unit}`)
    record(figures, { name: `${shape}, ${name}`, system, unit }, value)
  }
  const beforeSeconds = cpuSeconds(broker.pid)
  await sleep(ms)
  note('CPU', '% of a core', ((cpuSeconds(broker.pid) - beforeSeconds) * 100_000) / ms)
  note('resident memory', 'MB', broker.rssMib() * 1.048576)
  const socket = net.connect({ path: socketPath, allowHalfOpen: true })
  await sleep(ms)
  const { tasks, longestTurnMs } = JSON.parse(await text(socket.end())) as ProbeReport
  const costs = Object.entries(tasks).sort(([, a], [, b]) => b.longestMs - a.longestMs)
  if (costs[0] !== undefined) note('longest block by a task', 'ms', costs[0][1].longestMs)
  note('longest turn', 'ms', longestTurnMs)
  const rows = costs
    .slice(0, LISTED_TASKS)
    .map(([name, cost]) => [name, cost.longestMs.toFixed(1), ((cost.totalMs * 100) / ms).toFixed(3)])
  return columns(
    [[`${system}: ${shape}`, 'longest block, ms', '% of a core, with the probe'], ...rows],
    new Set([1, 2])
  )
}

await runBench(HELP, readOptions, ({ shapes, checkouts, restMs, idleMs, scale }) =>
  withCleanup(async cleanup => {
    const directory = temporaryDirectory('idle')
    cleanup.add('the probe', () => fs.rmSync(directory, { recursive: true, force: true }))
    const nodeArguments = ['--import', writeProbe(directory)]
    const commands = new Map([[STREAMBUS, bundledCommand()]])
    for (const checkout of checkouts) commands.set(checkout, bundledCommand(checkout))
    const subjects: Subject[] = []
    for (const shape of shapes) {
      for (const [system, main] of commands) {
        const socketPath = path.join(directory, `${subjects.length}.socket`)
        const environment = { STREAMBUS_MAX_CONNECTIONS_PER_IP: '5000', [SOCKET_VARIABLE]: socketPath }
        const broker = await BrokerProcess.start({ main, nodeArguments, environment })
        cleanup.add(system, () => broker.discard())
        const callers = (await SHAPES[shape]?.(broker.address, scale)) ?? []
        cleanup.add('the clients', async () => void (await Promise.all(callers.map(caller => caller.close()))))
        subjects.push({ shape, system, broker, socketPath })
      }
    }
    console.error(`resting: processes ${subjects.map(({ broker }) => broker.pid).join(', ')}`)
    await sleep(restMs)
    const figures: Figures = new Map()
    const tables = await Promise.all(subjects.map(subject => measure(subject, idleMs, figures)))
    console.log(['', ...tables, markdown(figures, [...commands.keys()]), formatVerdicts(figures, AIMS)].join('\n\n'))
  })
)
