// Keeps the last commits of all groups, up to a limit on memory.
import type { GroupPartition } from '../../coordinator/group/offsets/offset-listener.ts'
import type { CommitSample } from './burrow.ts'
import { COMMIT_WINDOW_DEFAULTS, CommitWindow, type CommitWindowOptions } from './commit-window.ts'

export interface CommitWindowsOptions {
  /** The maximum number of (group, partition) pairs with a commit window. */
  readonly windowsMax: number
  readonly window?: CommitWindowOptions
}

/**
 * The commit windows of all groups. At the limit, new partitions get no window. Evicting the oldest window instead
 * would hide the groups that have stopped committing, which matter most.
 */
export class CommitWindows {
  readonly #max: number
  readonly #options: CommitWindowOptions
  readonly #groups = new Map<string, Map<string, CommitWindow>>()
  #count = 0

  constructor({ windowsMax, window = COMMIT_WINDOW_DEFAULTS }: CommitWindowsOptions) {
    this.#max = windowsMax
    this.#options = window
  }

  get windowCount(): number {
    return this.#count
  }

  /** Call for every commit, in order. Returns false if the window limit has been reached. */
  add(of: GroupPartition, commit: CommitSample): boolean {
    const window = this.find(of) ?? this.#create(of)
    window?.add(commit)
    return window !== null
  }

  find({ group, topic, partition }: GroupPartition): CommitWindow | null {
    return this.#groups.get(group)?.get(keyOf(topic, partition)) ?? null
  }

  /** Call when the offset is deleted or expires. */
  forget({ group, topic, partition }: GroupPartition): void {
    const windows = this.#groups.get(group)
    if (windows?.delete(keyOf(topic, partition)) !== true) return
    this.#count--
    if (windows.size === 0) this.#groups.delete(group)
  }

  /** Call when the group is deleted or moves to another coordinator. */
  forgetGroup(group: string): void {
    this.#count -= this.#groups.get(group)?.size ?? 0
    this.#groups.delete(group)
  }

  #create({ group, topic, partition }: GroupPartition): CommitWindow | null {
    if (this.#count >= this.#max) return null
    const windows = this.#groups.get(group) ?? new Map<string, CommitWindow>()
    const window = new CommitWindow(this.#options)
    this.#groups.set(group, windows.set(keyOf(topic, partition), window))
    this.#count++
    return window
  }
}

/** The key is unambiguous, because topic names have no colons. */
function keyOf(topic: string, partition: number): string {
  return `${topic}:${partition}`
}
