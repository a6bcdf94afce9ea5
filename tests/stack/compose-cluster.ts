// Runs docker/cluster.yaml with the machine's container engine, and updates its brokers while a client writes.
import { execFile, spawn, spawnSync } from 'node:child_process'
import { once } from 'node:events'
import path from 'node:path'
import { promisify } from 'node:util'
import { inRepository } from './files.ts'

const BROKERS = ['broker-1', 'broker-2', 'broker-3']
const TOPIC = 'updates'
/** The first build installs packages. */
const STEP_MS_MAX = 900_000
const PAUSE_MS = 20
/** On this machine, as cluster.yaml publishes them. */
const CLIENT = [inRepository('packages/cli/bin/streambus.js'), '-b', 'localhost:9092,localhost:9192,localhost:9292']

/** A file that the variable names is put over cluster.yaml, such as for lower limits. */
const FILES = [inRepository('docker/cluster.yaml'), process.env['COMPOSE_FILE'] ?? []].flat()
const ENVIRONMENT = {
  ...process.env,
  COMPOSE_FILE: FILES.join(path.delimiter),
  COMPOSE_PROJECT_NAME: 'streambus-check'
}

/** Why the cluster cannot run here; null when it can. */
export function whyNoEngine(): string | null {
  const command = composeCommand()
  if (command === null) return 'neither `docker compose` nor `docker-compose` is there'
  const [program = '', ...first] = command
  const { status, stderr } = spawnSync(program, [...first, 'ps', '--quiet'], { encoding: 'utf8', env: ENVIRONMENT })
  return status === 0 ? null : `no container engine answers: ${stderr.trim().split('\n').at(-1)}`
}

/**
 * Each broker gets a new container, one after the other, as in an update, and then all of them at once. Throws when a
 * record is refused, or gone. Needs the ports of cluster.yaml, and builds the image `streambus:latest`.
 */
export async function checkComposeCluster(): Promise<string> {
  try {
    await compose('up', '--build', '--wait', ...BROKERS)
    await run(process.execPath, [...CLIENT, 'topic', 'create', TOPIC, '--partitions', '3'])
    const endWriting = beginWriting()
    for (const broker of BROKERS) await compose('up', '--wait', '--force-recreate', broker)
    const count = await endWriting()
    await compose('down')
    await compose('up', '--wait', ...BROKERS)
    // Inside, where other addresses count than for the client that has written.
    const found = new Set((await compose('exec', '-T', 'broker-1', 'streambus', 'consume', TOPIC)).split('\n'))
    const missing = Array.from({ length: count }, (_, i) => String(i)).filter(number => !found.has(number))
    if (missing.length > 0) throw new Error(`${missing.length} of ${count} records are gone, such as ${missing[0]}`)
    return `${count} records written while each broker was replaced; all are there, also after down and up`
  } finally {
    await compose('down', '--volumes')
  }
}

/** Writes numbers from 0 on. What it returns ends that and says how many there are, all of them acknowledged. */
function beginWriting(): () => Promise<number> {
  const child = spawn(process.execPath, [...CLIENT, 'produce', TOPIC], { stdio: ['pipe', 'ignore', 'inherit'] })
  const exited = once(child, 'exit')
  let count = 0
  const timer = setInterval(() => child.stdin.write(`${count++}\n`), PAUSE_MS)
  return async () => {
    clearInterval(timer)
    child.stdin.end()
    const [code] = await exited
    if (code !== 0) throw new Error(`produce ended with ${code}`)
    return count
  }
}

function compose(...args: readonly string[]): Promise<string> {
  const [program = '', ...first] = composeCommand() ?? []
  return run(program, [...first, ...args])
}

function composeCommand(): readonly string[] | null {
  const commands = [['docker', 'compose'], ['docker-compose']]
  return commands.find(([program = '', ...first]) => spawnSync(program, [...first, 'version']).status === 0) ?? null
}

/** Its output. Throws with what it said when it fails. */
async function run(program: string, args: readonly string[]): Promise<string> {
  const options = { env: ENVIRONMENT, timeout: STEP_MS_MAX, maxBuffer: 64 * 1024 * 1024 }
  const { stdout } = await promisify(execFile)(program, args, options)
  return stdout
}
