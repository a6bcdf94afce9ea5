// Corrupts, truncates or deletes the files of a stopped broker, on a real or a simulated disk.
import { type Disk, readWhole } from '@streambus/base'
import type { Random } from '../../sim/kit/random.ts'

/** `path` is absolute. Only `delete` applies to a directory. */
export type Damage =
  | { readonly kind: 'flip'; readonly path: string; readonly position: number; readonly bit: number }
  | { readonly kind: 'truncate'; readonly path: string; readonly sizeBytes: number }
  | { readonly kind: 'empty' | 'delete'; readonly path: string }

/** What a path in a log directory holds. `other`: indexes, checkpoints and producer snapshots. */
export type FileClass = 'segment' | 'partition' | 'partition-id' | 'journal' | 'metadata' | 'identity' | 'other'

export interface Target {
  readonly path: string
  readonly class: FileClass
  readonly isDirectory: boolean
  /** The top-level folder of the log directory that is or contains the target. Null for a top-level file. */
  readonly directory: string | null
}

const METADATA = '__cluster_metadata'
/** Classes are drawn first, or the many index files would take most of the damage. */
const WEIGHTS: Readonly<Record<FileClass, number>> = {
  segment: 5,
  partition: 2,
  'partition-id': 1,
  journal: 1,
  metadata: 3,
  identity: 1,
  other: 4
}
export const FILE_CLASSES = Object.keys(WEIGHTS) as readonly FileClass[]

/** Every file and directory below the log directory `root`. */
export function targetsIn(disk: Disk, root: string, below = root): Target[] {
  if (!disk.exists(below)) return []
  return disk
    .list(below)
    .toSorted((a, b) => (a.name < b.name ? -1 : 1))
    .flatMap(({ name, isDirectory: isFolder }) => {
      const path = `${below}/${name}`
      const directory = below === root && !isFolder ? null : (path.slice(root.length + 1).split('/')[0] ?? null)
      const target = { path, class: classOf(name, directory, isFolder), isDirectory: isFolder, directory }
      return isFolder ? [target, ...targetsIn(disk, root, path)] : [target]
    })
}

function classOf(name: string, directory: string | null, isFolder: boolean): FileClass {
  if (directory === METADATA) return 'metadata'
  if (directory === '.history') return 'other'
  if (isFolder) return 'partition'
  if (name.startsWith('.journal')) return 'journal'
  if (name.startsWith('meta.properties')) return 'identity'
  if (name === 'partition.metadata') return 'partition-id'
  return name.endsWith('.log') ? 'segment' : 'other'
}

/**
 * Null if there is no target. `earlier` has what is damaged already: meta.properties and its copy are never both
 * damaged, because a broker that cannot tell whose data it has refuses to start.
 */
export function drawTarget(random: Random, all: readonly Target[], earlier: readonly Target[]): Target | null {
  const isIdentityDamaged = earlier.some(target => target.class === 'identity')
  const targets = all.filter(target => !isIdentityDamaged || target.class !== 'identity' || target.isDirectory)
  if (targets.length === 0) return null
  const classes = [...new Set(targets.map(target => target.class))]
  const drawn = random.pick(classes.flatMap(each => Array.from({ length: WEIGHTS[each] }, () => each)))
  return random.pick(targets.filter(target => target.class === drawn))
}

export function drawDamage(random: Random, disk: Disk, { path, isDirectory: isFolder }: Target): Damage {
  // Preallocated files end with zeros, where damage would change nothing.
  const usedBytes = isFolder ? 0 : readWhole(disk, path).findLastIndex(byte => byte !== 0) + 1
  const kind = usedBytes === 0 ? 'delete' : random.pick(['flip', 'flip', 'truncate', 'empty', 'delete'] as const)
  if (kind === 'flip') return { kind, path, position: random.below(usedBytes), bit: random.below(8) }
  return kind === 'truncate' ? { kind, path, sizeBytes: random.below(usedBytes) } : { kind, path }
}

/** Also fsyncs the change. */
export function applyDamage(disk: Disk, damage: Damage): void {
  const { path } = damage
  if (damage.kind === 'delete') {
    if (isDirectory(disk, path)) disk.removeDirectory(path)
    else disk.unlink(path)
    return disk.syncDirectory(parentOf(path))
  }
  const file = disk.open(path)
  if (damage.kind === 'flip') {
    const byte = Buffer.alloc(1)
    file.read(byte, damage.position)
    file.write([Buffer.of((byte[0] as number) ^ (1 << damage.bit))], damage.position)
  } else file.truncate(damage.kind === 'truncate' ? damage.sizeBytes : 0)
  file.syncNow()
  file.close()
}

export function describeDamage(damage: Damage): string {
  if (damage.kind === 'flip') return `flip bit ${damage.bit} of byte ${damage.position} in ${damage.path}`
  return `${damage.kind} ${damage.path}${damage.kind === 'truncate' ? ` to ${damage.sizeBytes} bytes` : ''}`
}

function isDirectory(disk: Disk, path: string): boolean {
  return disk.list(parentOf(path)).some(entry => entry.isDirectory && path.endsWith(`/${entry.name}`))
}

function parentOf(path: string): string {
  return path.slice(0, path.lastIndexOf('/')) || '/'
}
