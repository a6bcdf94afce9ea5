// Gives each broker its own network namespace, so that any broker can be partitioned from any other.
import { type ChildProcess, execFileSync, spawn } from 'node:child_process'
import { once } from 'node:events'
import type { Cleanup } from '../durability/cleanup.ts'
import { reasonToSkip } from '../durability/mounts.ts'

/** The id of the namespace of the test and its clients. The others have the ids of their brokers. */
export const OUTSIDE = 0

const INSIDE = 'FAILOVER_INSIDE'
const SUBNET = '10.0.0'
const OUTSIDE_HOST = 254
const TABLE = 'cut'
const LAUNCH = 'ip link set lo up && echo up && exec cat'

/** A direction in which packets are dropped. */
export interface OneWay {
  readonly from: number
  readonly to: number
}

/**
 * Reruns this program in an isolated network namespace, and exits with its code. Returns only in that child process.
 * Any downloads must happen first. The namespaces disappear with the process, however it exits.
 */
export async function inOwnNetwork(cleanup: Cleanup): Promise<void> {
  if (process.env[INSIDE] !== undefined) {
    run('ip', 'link', 'set', 'lo', 'up')
    return
  }
  const reason = reasonToSkip(['ip', 'nft', 'unshare', 'nsenter'], true)
  if (reason !== null) {
    console.log(`SKIPPED, ${reason} (Debian: iproute2, nftables)`)
    process.exit(0)
  }
  const again = [process.execPath, ...process.execArgv, ...process.argv.slice(1)]
  const child = spawn('unshare', ['--net', ...again], { stdio: 'inherit', env: { ...process.env, [INSIDE]: '1' } })
  // A terminal signals both the parent and the child.
  cleanup.add('test', () => void child.kill('SIGTERM'))
  const [code] = await once(child, 'exit')
  process.exit(code ?? 1)
}

export class TestNetwork {
  readonly #holders = new Map<number, ChildProcess>()
  /** The ids of the namespaces that drop incoming packets. */
  readonly #filteredIds = new Set<number>()

  /** Call only after `inOwnNetwork`. */
  static async create(count: number, cleanup: Cleanup): Promise<TestNetwork> {
    const network = new TestNetwork()
    run('ip', 'link', 'add', 'between', 'type', 'bridge')
    run('ip', 'addr', 'add', `${network.host(OUTSIDE)}/24`, 'dev', 'between')
    run('ip', 'link', 'set', 'between', 'up')
    for (let id = 1; id <= count; id++) {
      // This process keeps the namespace alive until its stdin closes.
      const holder = spawn('unshare', ['--net', 'sh', '-c', LAUNCH], { stdio: ['pipe', 'pipe', 'inherit'] })
      cleanup.add(`network of broker ${id}`, () => void holder.stdin.end())
      await once(holder.stdout, 'data')
      network.#holders.set(id, holder)
      run('ip', 'link', 'add', `broker${id}`, 'type', 'veth', 'peer', 'name', 'own', 'netns', String(holder.pid))
      run('ip', 'link', 'set', `broker${id}`, 'master', 'between', 'up')
      network.#run(id, 'ip', 'addr', 'add', `${network.host(id)}/24`, 'dev', 'own')
      network.#run(id, 'ip', 'link', 'set', 'own', 'up')
    }
    return network
  }

  /** The address of a broker, or of the test. */
  host(id: number): string {
    return `${SUBNET}.${id === OUTSIDE ? OUTSIDE_HOST : id}`
  }

  /** The command prefix that runs a program in this broker's namespace. */
  launcher(id: number): readonly string[] {
    const holder = this.#holders.get(id)
    return holder === undefined ? [] : ['nsenter', '--net', '--target', String(holder.pid)]
  }

  /** Drops packets silently, like an unplugged cable. Connections stay open. `port` limits it to one TCP port. */
  cut(ways: readonly OneWay[], port?: number): void {
    for (const to of new Set(ways.map(way => way.to))) {
      const from = ways.filter(way => way.to === to).map(way => this.host(way.from))
      const rule = `ip saddr { ${from.join(', ')} } ${port === undefined ? '' : `tcp dport ${port} `}drop`
      this.#run(to, 'nft', `table inet ${TABLE} { chain in { type filter hook input priority 0; ${rule}; }; }`)
      this.#filteredIds.add(to)
    }
  }

  /** Stops dropping packets. */
  heal(): void {
    for (const id of this.#filteredIds) this.#run(id, 'nft', 'delete', 'table', 'inet', TABLE)
    this.#filteredIds.clear()
  }

  #run(id: number, ...command: readonly string[]): void {
    const [first = '', ...rest] = [...this.launcher(id), ...command]
    run(first, ...rest)
  }
}

function run(command: string, ...rest: readonly string[]): void {
  const env = { ...process.env, PATH: `${process.env['PATH'] ?? ''}:/usr/sbin:/sbin` }
  execFileSync(command, rest, { stdio: ['ignore', 'ignore', 'pipe'], env })
}
