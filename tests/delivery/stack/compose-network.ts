// Imitates a Compose network: a network namespace for each service, a bridge between them, and published ports.
import { type ChildProcess, execFileSync, spawn } from 'node:child_process'
import { once } from 'node:events'
import type { Service } from './kafka-environments.ts'

/** A script that keeps a namespace alive until its stdin closes, and forwards ports as `docker-proxy` does. */
const HOLDER = `
  const net = require('node:net')
  for (const [published, host, port] of JSON.parse(process.argv[1])) {
    net.createServer(client => {
      const server = net.connect(port, host)
      client.on('error', () => server.destroy()).pipe(server).on('error', () => client.destroy()).pipe(client)
    }).listen(published)
  }
  process.stdin.on('end', () => process.exit()).resume()
  console.log('ready')`

/** A network that is isolated from the host's. */
export class ComposeNetwork implements Disposable {
  readonly #holders = new Map<string, ChildProcess>()
  /** The content of /etc/hosts. */
  hosts = '127.0.0.1 localhost\n'

  static async create(services: Readonly<Record<string, Service>>): Promise<ComposeNetwork> {
    const network = new ComposeNetwork()
    const members = Object.entries(services).map(([name, { ports = {} }], at) => ({
      name,
      ports,
      ip: `10.0.0.${at + 2}`
    }))
    const published = members.flatMap(({ ports, ip }) => Object.entries(ports).map(([from, to]) => [+from, ip, to]))
    await network.#createNamespace('host', published)
    network.#ip('host', 'link add hub type bridge', 'addr add 10.0.0.1/24 dev hub', 'link set hub up')
    for (const { name, ip } of members) {
      const pid = await network.#createNamespace(name, [])
      network.#ip('host', `link add ${name} type veth peer name eth0 netns ${pid}`, `link set ${name} master hub up`)
      network.#ip(name, `addr add ${ip}/24 dev eth0`, 'link set eth0 up')
      network.hosts += `${ip} ${name}\n`
    }
    return network
  }

  /** The namespace of a service, or of `host`, which reaches the services by name and through published ports. */
  namespaceOf(name: string): string {
    return `/proc/${this.#holders.get(name)?.pid}/ns/net`
  }

  [Symbol.dispose](): void {
    for (const holder of this.#holders.values()) holder.kill()
  }

  async #createNamespace(name: string, published: readonly unknown[]): Promise<number | undefined> {
    const args = ['--net', process.execPath, '--input-type=commonjs', '-e', HOLDER, JSON.stringify(published)]
    const holder = spawn('unshare', args, { stdio: ['pipe', 'pipe', 'inherit'] })
    this.#holders.set(name, holder)
    await once(holder.stdout, 'data')
    this.#ip(name, 'link set lo up')
    return holder.pid
  }

  #ip(name: string, ...commands: readonly string[]): void {
    execFileSync('nsenter', [`--net=${this.namespaceOf(name)}`, 'ip', '-batch', '-'], { input: commands.join('\n') })
  }
}
