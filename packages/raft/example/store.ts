// A replicated key-value store: what `@streambus/raft` needs from a program.
import { type RaftNode, type StateMachine, startRaftNode } from '@streambus/raft'
import { ClassicLevel } from 'classic-level'

/** Every member has one, and applies the same commands in the same order. Each change has a version. */
export class Store implements StateMachine<number> {
  version = 0
  values = new Map<string, string>()

  apply(command: Uint8Array): number {
    const [key, value] = JSON.parse(Buffer.from(command).toString())
    this.values.set(key, value)
    return ++this.version
  }

  snapshot(): Uint8Array[] {
    return [Buffer.from(JSON.stringify([this.version, [...this.values]]))]
  }

  restore([state]: readonly Uint8Array[]): void {
    const [version, values] = JSON.parse(Buffer.from(state ?? '[0, []]').toString())
    this.version = version
    this.values = new Map(values)
  }
}

export function startStore(name: string, listen: string, founders: string[]): Promise<[Store, RaftNode<number>]> {
  const machine = new Store()
  const snapshots = new ClassicLevel(`data/${name}/snapshots`)
  const options = { cluster: 'example', name, directory: `data/${name}`, listen, founders, machine, snapshots }
  return startRaftNode(options).then(node => [machine, node])
}
