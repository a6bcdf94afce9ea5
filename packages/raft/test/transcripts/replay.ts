// Runs the commands of a transcript and writes down what they lead to.
import type { Member, Membership, NodeId } from '../../src/core/entry.ts'
import type { MembershipChange } from '../../src/core/membership.ts'
import { TranscriptCluster } from './cluster.ts'

type Command = (cluster: TranscriptCluster, words: readonly string[]) => void

function member(id: NodeId): Member {
  return { id, address: '' }
}

function asMembership(ids: readonly string[]): Membership {
  return { voters: ids.map(member), learners: [] }
}

function changeOf([kind, id = '']: readonly string[]): MembershipChange {
  if (kind === 'add') return { kind: 'add-learner', member: member(id) }
  if (kind === 'promote' || kind === 'remove') return { kind, id }
  throw new Error(`a change is add, promote or remove, not ${kind}`)
}

/** The commands of a transcript, one per line. */
const COMMANDS: Readonly<Record<string, Command>> = {
  /** `nodes n1 n2 n3` starts voters with empty logs. */
  nodes(cluster, ids) {
    const first = { index: 0, term: 0, membership: asMembership(ids) }
    for (const id of ids) cluster.add(id, first)
  },
  /** `logs n1=1,1,2 n2=1` starts voters whose entries have these terms. */
  logs(cluster, words) {
    const pairs = words.map(word => word.split('=') as [string, string])
    const first = { index: 0, term: 0, membership: asMembership(pairs.map(([id]) => id)) }
    for (const [id, terms] of pairs) cluster.add(id, first, terms === '' ? [] : terms.split(',').map(Number))
  },
  /** Nodes that start later send one entry per message. */
  'single-entries': cluster => {
    cluster.messageBytesMax = 1
  },
  /** `empty n4` starts a node without a membership. */
  empty: (cluster, ids) => ids.forEach(id => cluster.add(id, undefined)),
  timeout: (cluster, ids) => ids.forEach(id => cluster.timeout(id)),
  quiet: (cluster, ids) => ids.forEach(id => cluster.quiet(id)),
  tick: (cluster, ids) => ids.forEach(id => cluster.driver(id).tick()),
  propose(cluster, [id = '', ...texts]) {
    for (const text of texts) cluster.driver(id).propose(Buffer.from(text), cluster.response(`${id} answers ${text}`))
  },
  read: (cluster, [id = '']) => cluster.driver(id).read(cluster.response(`${id} answers a read`)),
  change(cluster, [id = '', ...words]) {
    const driver = cluster.driver(id)
    const outcome = driver.raft.changeMembership(changeOf(words))
    cluster.print(typeof outcome === 'string' ? outcome : `in the log at ${outcome.index}`)
    driver.work()
  },
  'hand-over'(cluster, [id = '', to = null]) {
    const driver = cluster.driver(id)
    cluster.print(driver.raft.transferLeadership(to) ?? 'begun')
    driver.work()
  },
  gone(cluster, [id = '', ...ids]) {
    for (const each of ids) {
      cluster.driver(each).raft.peerGone(id)
      cluster.driver(each).work()
    }
  },
  snapshot: (cluster, ids) => ids.forEach(id => cluster.driver(id).takeSnapshot()),
  kill: (cluster, ids) => ids.forEach(id => cluster.stop(id, false)),
  'power-cut': (cluster, ids) => ids.forEach(id => cluster.stop(id, true)),
  damage: (cluster, [id = '', percent = '0']) => cluster.damage(id, Number(percent)),
  start: (cluster, ids) => ids.forEach(id => cluster.start(id)),
  cut: (cluster, ids) => ids.forEach(id => cluster.cut(id, true)),
  join: (cluster, ids) => ids.forEach(id => cluster.cut(id, false)),
  /** `hold-disk n1`: nothing that it writes becomes durable. */
  'hold-disk': (cluster, ids) => ids.forEach(id => cluster.holdDisk(id, true)),
  'free-disk': (cluster, ids) => ids.forEach(id => cluster.holdDisk(id, false)),
  /** Disks finish what they have to do, and nothing is delivered. */
  disks: cluster => {
    while (cluster.runDisks());
  },
  'disk-step': (cluster, [id = '']) => cluster.stepDisk(id),
  deliver: (cluster, [from = '', to = '']) => cluster.deliver(from, to),
  'lose-messages': cluster => cluster.loseMessages(),
  settle: cluster => cluster.settle(),
  /** Settles the cluster without printing the events. */
  quietly(cluster) {
    cluster.settle()
    cluster.takeLines()
  },
  show: cluster => cluster.describe()
}

/** Runs a transcript's commands, and returns the transcript with their actual output. */
export function replay(transcript: string): string {
  const cluster = new TranscriptCluster()
  const stanzas = transcript.trimEnd().split('\n\n')
  return `${stanzas.map(stanza => replayStanza(cluster, stanza)).join('\n\n')}\n`
}

function replayStanza(cluster: TranscriptCluster, stanza: string): string {
  const [commands = ''] = stanza.split(/\n----(?:\n|$)/)
  const lines = commands.split('\n').filter(line => line !== '' && !line.startsWith('#'))
  if (lines.length === 0) return commands
  for (const line of lines) {
    const [name = '', ...words] = line.split(' ')
    const command = Object.hasOwn(COMMANDS, name) ? COMMANDS[name] : undefined
    if (command === undefined) throw new Error(`no command is called ${name}`)
    command(cluster, words)
  }
  return [commands, '----', ...cluster.takeLines()].join('\n')
}
