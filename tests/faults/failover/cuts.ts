// A network partition between one broker and some or all of the others, in one or both directions.
import type { SeededPrng } from '@streambus/testkit'
import type { Cleanup } from '../durability/cleanup.ts'
import type { Fault, FaultTarget } from './fault.ts'
import { type OneWay, OUTSIDE, TestNetwork } from './network.ts'

/** Ranges from too short to be noticed to long enough to close every connection. */
const OUTAGE_MS = { least: 200, most: 12_000 }

export async function networkPartitions(cleanup: Cleanup, kind: 'both ways' | 'one way'): Promise<Fault> {
  const network = await TestNetwork.create(3, cleanup)
  return {
    own: nodeId => ({ host: network.host(nodeId), launcher: network.launcher(nodeId) }),
    beside: nodeId => network.launcher(nodeId),
    async strike({ broker, prng, say }: FaultTarget) {
      const others = pickUnreachable(broker.nodeId, prng)
      const outbound = others.map(to => ({ from: broker.nodeId, to }))
      const inbound = others.map(from => ({ from, to: broker.nodeId }))
      const dropsOutbound = kind === 'both ways' || prng.chance(0.5)
      const dropsInbound = kind === 'both ways' || !dropsOutbound
      const ways: OneWay[] = [...(dropsOutbound ? outbound : []), ...(dropsInbound ? inbound : [])]
      const ms = OUTAGE_MS.least + prng.below(OUTAGE_MS.most - OUTAGE_MS.least)
      say(`for ${ms} ms lost: ${ways.map(({ from, to }) => `${from}→${to}`).join(' ')}`)
      network.cut(ways)
      await new Promise(resolve => setTimeout(resolve, ms))
      network.heal()
      return Date.now()
    }
  }
}

/** Picks both other brokers, with or without the outside clients, or only one other broker. */
function pickUnreachable(nodeId: number, prng: SeededPrng): number[] {
  const others = [1, 2, 3].filter(id => id !== nodeId)
  const choice = prng.below(3)
  if (choice === 0) return [OUTSIDE, ...others]
  return choice === 1 ? others : [prng.pick(others)]
}
