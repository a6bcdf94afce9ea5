// Callbacks that slow down or stop a round of compaction while it runs.
/** Callbacks that throttle or cancel a compaction round. The cleaner thread calls them between chunks. */
export interface CompactionHooks {
  /** Reports bytes read or written. May block to enforce log.cleaner.io.max.bytes.per.second. */
  throttle(bytes: number): void
  /** Returning true cancels the round, which then deletes its unfinished files. */
  shouldStop(): boolean
}

export const NO_HOOKS: CompactionHooks = { throttle() {}, shouldStop: () => false }

/** Thrown between two chunks when `shouldStop` returns true; `compactLog` catches it. */
export class CompactionStopped extends Error {
  override readonly name = 'CompactionStopped'
}

export function account(hooks: CompactionHooks, bytes: number): void {
  if (hooks.shouldStop()) throw new CompactionStopped('the compaction round was cancelled')
  hooks.throttle(bytes)
}
