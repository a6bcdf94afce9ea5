// Timers that expire together, because waking up costs an idle process more than the work that it then does.
import type { Timer } from '../clock.ts'
import { monotonicMs } from './real-timers.ts'
import { nodeClock } from './system.ts'

/** Shared timers expire at multiples of this time. */
const SLOT_MS = 50
/** A delay that is a multiple of this time also expires at such a multiple. */
const WIDE_SLOT_MS = 250

type Run = (lateMs: number) => void

const slots = new Map<number, { readonly timer: Timer; readonly entries: Set<{ readonly run: Run }> }>()

/** Implements `Clock.afterAbout`. A delay below one slot gets a timer of its own. */
export function afterAbout(delayMs: number, run: Run): Timer {
  const nowMs = monotonicMs()
  const dueMs = expiryOf(nowMs, delayMs)
  const slot = slots.get(dueMs) ?? {
    timer: nodeClock.after(Math.ceil(dueMs - nowMs), () => expire(dueMs)),
    entries: new Set()
  }
  const entry = { run }
  slots.set(dueMs, slot)
  slot.entries.add(entry)
  return {
    cancel() {
      if (!slot.entries.delete(entry) || slot.entries.size > 0 || slots.get(dueMs) !== slot) return
      slot.timer.cancel()
      slots.delete(dueMs)
    }
  }
}

/** A timer may expire early, but at most half of SLOT_MS late, so wide slots extend no timeout. */
export function expiryOf(nowMs: number, delayMs: number): number {
  if (delayMs < SLOT_MS) return nowMs + delayMs
  const slotMs = delayMs % WIDE_SLOT_MS === 0 ? WIDE_SLOT_MS : SLOT_MS
  return Math.floor((nowMs + delayMs + SLOT_MS / 2) / slotMs) * slotMs
}

function expire(dueMs: number): void {
  const entries = slots.get(dueMs)?.entries ?? new Set()
  const lateMs = Math.max(0, monotonicMs() - dueMs)
  slots.delete(dueMs)
  // One tick each, so that an exception does not affect the others.
  for (const entry of entries) process.nextTick(() => entries.delete(entry) && entry.run(lateMs))
}
