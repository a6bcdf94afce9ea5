// Disks with too little space for the replicas that the balancer wants to move there. A seed writes only kilobytes, so
// about half of the partitions count as large, both in the sizes that brokers report and on these disks.
import { holds } from '../../kit/violation.ts'
import { type Machine, nameOf } from '../machine.ts'
import type { PartitionName } from '../parts.ts'
import type { Context } from './context.ts'

export const LARGE_BYTES = 2 ** 30
const SMALL_DISK_BYTES = 4 * LARGE_BYTES
/** What is free once no further large replica fits. A broker then rejects producers. */
const REMAINDER_BYTES = LARGE_BYTES / 8
/** A broker under a quota may fill twice, if the controller has missed its report the first time. */
const FILLS_MAX = 2

const limitedMachines = new WeakSet<Machine>()

export function isLarge({ topicId, index }: PartitionName): boolean {
  return topicId.charCodeAt(index) % 2 === 1
}

/** Whether the broker may have reported too little space for a move. */
export function mayLackSpace(machine: Machine | undefined): boolean {
  return machine !== undefined && (machine.hasDiskErrors || limitedMachines.has(machine))
}

/**
 * Leaves space for at most one large replica. Only the balancer's replicas take space, so the broker must never reject
 * producers. The balancer must be idle. Returns a function that clears the fault.
 */
export function shrinkDisk(context: Context, machine: Machine): () => void {
  const { disk, logDirs } = machine
  const freeBytes = context.random.pick([1, 1, 2]) * LARGE_BYTES + REMAINDER_BYTES
  const directories = new Map<string, PartitionName>()
  const availableBytes = (): number => {
    const stored = [...directories].filter(([name]) => logDirs.some(path => disk.exists(`${path}/${name}`)))
    return Math.max(0, freeBytes - LARGE_BYTES * stored.filter(([, partition]) => isLarge(partition)).length)
  }
  const space = disk.space.bind(disk)
  disk.space = path => ({ ...space(path), totalBytes: SMALL_DISK_BYTES, availableBytes: availableBytes() })
  limitedMachines.add(machine)
  const stop = watchMoves(context, machine, { directories, field: 'replicas' }, () => {
    const what = `${nameOf(machine.id)} rejects producers, because the balancer has filled its disk`
    holds(availableBytes() > REMAINDER_BYTES, 'DISK_FILLED', () => what)
  })
  return () => {
    stop()
    disk.space = space
  }
}

/**
 * Fails the writes of each replica that the balancer adds, although the disk reports free space. The balancer must not
 * keep trying. Returns a function that clears the fault and kills the broker, whose restart ends the balancer's wait.
 */
export function imposeQuota(context: Context, machine: Machine): () => void {
  const { cluster } = context
  const { disk } = machine
  const directories = new Map<string, PartitionName>()
  const takeFault = disk.takeFault.bind(disk)
  disk.takeFault = (operation, path, range) => {
    const isOverQuota = operation === 'write' && [...directories.keys()].some(name => path.includes(`/${name}/`))
    machine.hasDiskErrors ||= isOverQuota
    return isOverQuota ? { code: 'EDQUOT', path } : takeFault(operation, path, range)
  }
  limitedMachines.add(machine)
  // A new controller, or a restart of the broker, allows another attempt.
  let fills: unknown[][] = []
  const stop = watchMoves(context, machine, { directories, field: 'adding' }, () => {
    const processes = [machine.life, cluster.machines.get(cluster.controllerId ?? -1)?.life]
    fills = [...fills.filter(each => each.every((life, at) => life === processes[at])), processes]
    const what = `the balancer has made ${nameOf(machine.id)} run out of disk space ${fills.length} times`
    holds(fills.length <= FILLS_MAX, 'DISK_FILLED', () => what)
  })
  return () => {
    stop()
    disk.takeFault = takeFault
    if (!machine.isLeaving) machine.end('kill')
  }
}

/**
 * Keeps in `directories` the partitions that the balancer moves to the broker, for as long as their `field` lists it.
 * Calls `onFull` whenever the broker runs out of space. Returns a function that ends both.
 */
function watchMoves(
  { cluster }: Context,
  machine: Machine,
  { directories, field }: { directories: Map<string, PartitionName>; field: 'replicas' | 'adding' },
  onFull: () => void
): () => void {
  let [isWatching, wasFull, metadataIndex] = [true, false, -1]
  cluster.loop.afterEach(() => {
    if (!isWatching) return
    const isFull = machine.running?.partitions.isOutOfSpace === true
    if (isFull && !wasFull) onFull()
    wasFull = isFull
    if (metadataIndex === cluster.metadataIndex) return
    const { image } = cluster
    metadataIndex = cluster.metadataIndex
    const lists = ({ topicId, index }: PartitionName, list: typeof field): boolean =>
      image.topicById(topicId)?.partitions[index]?.[list]?.includes(machine.id) === true
    for (const [name, partition] of directories) if (!lists(partition, field)) directories.delete(name)
    for (const move of image.balance.moves.filter(each => lists(each, 'adding')))
      directories.set(`${image.topicById(move.topicId)?.name}-${move.index}`, move)
  })
  return () => void (isWatching = false)
}
