// Connects the console's transaction aborts to the transaction's coordinator or the partition's leader, on any broker.
import type { AbortTarget } from '@streambus/console'
import type { Commands } from '../../controller/controller.ts'
import { DataAccessError } from '../../partition-access/access-error.ts'
import { leaderOf } from '../../partition-access/cluster-access.ts'
import { type CoordinatorParts, coordinatorOf, NOT_RUNNING, onBroker, type Routed } from './offsets.ts'

const ENDED = 'The transaction has already ended.'

type Parts = CoordinatorParts & { readonly controller: Pick<Commands, 'image'> }

/** Resolves with an error message, or with null once the abort is decided. */
export async function abortTransaction(running: Parts | null, target: AbortTarget): Promise<string | null> {
  if (running === null) return NOT_RUNNING
  if (target.kind === 'known' && running.coordinators.transactions.topic.partitionCount === 0) return ENDED
  const { outcome, wasUncertain } = await send(running, target)
  if (outcome === true) return null
  if (outcome instanceof DataAccessError) {
    const result = wasUncertain ? 'The abort is not confirmed and may have taken effect' : 'The abort failed'
    return `${result}: ${outcome.message}.`
  }
  return wasUncertain ? 'The transaction ended during a failover, either by this abort or by its producer.' : ENDED
}

function send({ data, coordinators, controller }: Parts, target: AbortTarget): Promise<Routed<boolean>> {
  const { producerId, producerEpoch } = target
  if (target.kind === 'known') {
    const locate = coordinatorOf(coordinators.transactions.topic, target.id)
    return onBroker(data, locate, call => call('abortTransaction', [target.id, { producerId, producerEpoch }]))
  }
  const { topic, partition, firstOffset } = target
  return onBroker(
    data,
    () => leaderOf(controller.image, topic, partition),
    call => call('abortHanging', [{ topic, partition, producerId, firstOffset }])
  )
}
