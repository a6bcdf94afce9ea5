import { describe } from 'vitest'
import {
  applyBrokerRegistrationChange,
  type ElectionRules,
  registerBroker
} from '../../../src/controller/broker-changes.ts'
import { MetadataState, type PartitionImage } from '../../../src/metadata/image.ts'
import type { MetadataRecord } from '../../../src/metadata/records.ts'
import { LOG_COMPARISON_VERSION } from '../../../src/rpc/table.ts'
import {
  type Cluster,
  completeReplicas,
  EVERY_TRANSITION,
  isUnclean,
  MIN_ISRS,
  minIsr,
  NO_NEW_COMPLETE_REPLICA,
  REPLICAS,
  statesOf,
  type Transition
} from './partitions.ts'
import { among, BOOLEANS, except, isSameSet, isSubset, product, subsets, testAll } from './properties.ts'

/** The broker that changes. The states cover every role that it can have. */
const NODE = 2
const ADDRESS = { host: 'broker', port: 9092, rack: null }

const STATES = {
  fenced: { isFenced: true, isStopping: false },
  'fenced alone': { isFenced: true, isStopping: false, isOnlyFailure: true },
  stopping: { isFenced: false, isStopping: true },
  unfenced: { isFenced: false, isStopping: false },
  full: { isFenced: false, isStopping: false, isFull: true }
}
const REGISTRATIONS = {
  restarted: { isClean: true, directoryIds: ['disk-2'] },
  crashed: { isClean: false, directoryIds: ['disk-2'] },
  'disk replaced': { isClean: false, directoryIds: ['new'] }
}
type Event = keyof typeof STATES | keyof typeof REGISTRATIONS

interface Setup extends Cluster {
  readonly event: Event
  readonly mayLoseUnflushed: boolean
}

interface Case extends Transition, Setup {
  /** The available brokers after the event. */
  readonly live: readonly number[]
}

/** Every state is a partition of one topic. The controller never leaves an unavailable broker in an ISR. */
function imageOf({ available, comparesLogs }: Setup): MetadataState {
  const image = new MetadataState()
  const directories = REPLICAS.map(id => `disk-${id}`)
  const partitions = statesOf(REPLICAS)
    .filter(({ isr }) => isSubset(isr, available))
    .flatMap(state => subsets(comparesLogs ? (state.eligible ?? []) : []).map(unverified => ({ ...state, unverified })))
  image.applyAll([
    { type: 'protocol-version', version: comparesLogs ? LOG_COMPARISON_VERSION : 0 },
    ...REPLICAS.flatMap((nodeId): MetadataRecord[] => [
      { type: 'broker', nodeId, ...ADDRESS, isClean: true, epoch: nodeId },
      { type: 'broker-state', nodeId, isFenced: !available.includes(nodeId), isStopping: false }
    ]),
    { type: 'topic', name: 't', id: 't' },
    ...partitions.map(
      (state, index): MetadataRecord => ({ type: 'partition', topicId: 't', ...state, directories, index })
    )
  ])
  return image
}

function isRegistration(event: Event): event is keyof typeof REGISTRATIONS {
  return event in REGISTRATIONS
}

function* cases(): Generator<Case> {
  const event = Object.keys({ ...STATES, ...REGISTRATIONS }) as Event[]
  for (const setup of product<Setup>({
    event,
    available: subsets(REPLICAS),
    minInSync: MIN_ISRS,
    comparesLogs: BOOLEANS,
    mayLoseUnflushed: BOOLEANS
  })) {
    const image = imageOf(setup)
    const partitions = (): readonly PartitionImage[] => image.topicById('t')?.partitions ?? []
    const rules: ElectionRules = () => ({ minInSync: setup.minInSync, mayLoseUnflushed: setup.mayLoseUnflushed })
    const earlier = partitions()
    image.applyAll(
      isRegistration(setup.event)
        ? registerBroker(image, { nodeId: NODE, ...ADDRESS, ...REGISTRATIONS[setup.event] }, rules)
        : applyBrokerRegistrationChange(image, { nodeId: NODE, ...STATES[setup.event] }, rules)
    )
    const live = [...image.brokers.values()].filter(each => !each.isFenced && !each.isStopping).map(each => each.nodeId)
    for (const before of earlier) yield { ...setup, live, before, after: partitions()[before.index] as PartitionImage }
  }
}

const hasCrashed = ({ event }: Case): boolean => event === 'crashed' || event === 'disk replaced'
const othersComplete = ({ before }: Case): readonly number[] => except(completeReplicas(before), [NODE])

describe('applyBrokerRegistrationChange and registerBroker', () => {
  testAll<Case>(cases, {
    ...EVERY_TRANSITION,
    ...NO_NEW_COMPLETE_REPLICA,
    'no election is unclean': { holds: each => !isUnclean(each) },
    'the broker is available only after it is unfenced': {
      holds: ({ event, live }) => live.includes(NODE) === (event === 'unfenced' || event === 'full')
    },
    'the ISR keeps its available members and has no others': {
      holds: ({ before, after, live }) => isSubset(among(before.isr, live), after.isr) && isSubset(after.isr, live)
    },
    'another leader is not affected': {
      when: ({ before }) => before.leader !== NODE && before.leader !== -1,
      holds: ({ before, after }) => after.leader === before.leader && after.leaderEpoch === before.leaderEpoch
    },
    'a broker with a full disk leads only as the only ISR member': {
      when: ({ event, after }) => event === 'full' && after.leader === NODE,
      holds: ({ after }) => after.isr.length === 1
    },
    'while the ISR is too small to commit, the other complete replicas stay complete': {
      when: ({ after, minInSync }) => after.isr.length < minIsr(minInSync, after),
      holds: each => isSubset(othersComplete(each), completeReplicas(each.after))
    },
    'with log comparison, no replica outside the ISR is elected': {
      when: ({ comparesLogs }) => comparesLogs,
      holds: ({ before, after }) => isSubset(after.isr, before.isr)
    },
    'with log comparison, a failed broker stays complete if the rest of the ISR may have failed, too': {
      when: ({ comparesLogs, event, after }) =>
        comparesLogs &&
        (['fenced', 'restarted', 'crashed'].includes(event) || (event === 'fenced alone' && after.isr.length < 2)),
      holds: ({ before, after }) => isSameSet(completeReplicas(after), completeReplicas(before))
    },
    'after a controlled shutdown or a single failure, a sufficient ISR commits at once': {
      when: ({ event, after, minInSync }) =>
        after.isr.length >= minIsr(minInSync, after) &&
        (event === 'stopping' || (event === 'fenced alone' && after.isr.length >= 2)),
      holds: ({ after }) => isSameSet(completeReplicas(after), after.isr)
    },
    'with log comparison, an eligible replica is unverified exactly if it has crashed, now or earlier': {
      when: ({ comparesLogs }) => comparesLogs,
      holds: each => {
        const crashed = [...(each.before.unverified ?? []), ...(hasCrashed(each) ? [NODE] : [])]
        return isSameSet(each.after.unverified ?? [], among(each.after.eligible ?? [], crashed))
      }
    },
    'without log comparison, a replica that crashed with flush.policy=os stays complete only as the last one': {
      when: each => hasCrashed(each) && each.mayLoseUnflushed && !each.comparesLogs,
      holds: each => completeReplicas(each.after).includes(NODE) === (othersComplete(each).length === 0)
    },
    'a replica whose disk was replaced stays complete only as the last one, and then keeps its directory id': {
      when: ({ event }) => event === 'disk replaced',
      holds: each => {
        const isLast = othersComplete(each).length === 0
        const directories = `disk-1,${isLast ? 'disk-2' : ''},disk-3`
        return completeReplicas(each.after).includes(NODE) === isLast && String(each.after.directories) === directories
      }
    }
  })
})
