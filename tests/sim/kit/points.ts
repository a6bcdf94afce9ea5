// Replaces the base package's `simulation-points.ts`: records coverage marks, and injects faults at fault sites.
import type { Random } from './random.ts'

/** A seed with fault sites enables each with this probability. */
const ENABLED_CHANCE = 0.5
/** The probability that an enabled site fails a call. It is low enough that the cluster still makes progress. */
const FAULT_CHANCE = 0.25
/** After some failures, a site lets several calls succeed, because an election needs several reports in one attempt. */
const COOLDOWN = { afterFaults: 3, calls: 8 }
const DELAY_CHANCE = 0.5
const DELAYS_MS = [5, 50, 300, 700]

let reached = new Set<string>()
const faults = new Map<string, { count: number; passesLeft: number }>()
const suspendedSites = new Set<string>()
let sites: { readonly random: Random; readonly byName: Map<string, Random | null> } | null = null

export function mark(name: string): void {
  reached.add(name)
}

export function isFaultAt(name: string): boolean {
  const state = faults.get(name) ?? { count: 0, passesLeft: 0 }
  faults.set(name, state)
  if (state.passesLeft-- > 0 || fire(name, FAULT_CHANCE) === null) return false
  if (++state.count % COOLDOWN.afterFaults === 0) state.passesLeft = COOLDOWN.calls
  return true
}

export function delayMsAt(name: string): number {
  return fire(name, DELAY_CHANCE)?.pick(DELAYS_MS) ?? 0
}

export function scaledBytes(bytes: number): number {
  return Math.min(bytes, 4_096)
}

/** Begins a seed. The returned set fills with the marks that it reaches and the sites that fire. */
export function collectMarks(): ReadonlySet<string> {
  reached = new Set()
  return reached
}

/** Null disables all sites. */
export function enableFaultSites(random: Random | null): void {
  faults.clear()
  suspendedSites.clear()
  sites = random === null ? null : { random, byName: new Map() }
}

/** Keeps one site from firing until the result is disposed. */
export function suspendFaultSite(name: string): Disposable {
  suspendedSites.add(name)
  return { [Symbol.dispose]: () => void suspendedSites.delete(name) }
}

export function areFaultSitesEnabled(): boolean {
  return sites !== null
}

/** Each site has its own generator, so that adding one does not change when the others fire. */
function fire(name: string, chance: number): Random | null {
  if (sites === null || suspendedSites.has(name)) return null
  if (!sites.byName.has(name)) {
    const random = sites.random.fork(name)
    sites.byName.set(name, random.chance(ENABLED_CHANCE) ? random : null)
  }
  const random = sites.byName.get(name)
  if (random?.chance(chance) !== true) return null
  reached.add(name)
  return random
}
