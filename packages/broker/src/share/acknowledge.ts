// Checks a member's acknowledgements for one partition, and applies all of them or none.
import { AcknowledgeType, type ErrorName } from '@streambus/protocol'
import type { DeliveryState } from './delivery-state.ts'
import type { InFlightRecord } from './in-flight-record.ts'

const ACKNOWLEDGE_TYPES: ReadonlySet<number> = new Set(Object.values(AcknowledgeType))

export interface AcknowledgementBatch {
  readonly firstOffset: number
  readonly lastOffset: number
  /** One type for all offsets, or one for each. */
  readonly acknowledgeTypes: readonly number[]
}

export interface ShareError {
  readonly errorName: ErrorName
  readonly message: string | null
}

export function invalidRequest(message: string): ShareError {
  return { errorName: 'INVALID_REQUEST', message }
}

/** Validates the batches without regard to the share partition's state. Returns null if they are valid. */
export function validateAcknowledgements(
  batches: readonly AcknowledgementBatch[],
  mayRenew: boolean
): ShareError | null {
  let previousOffset = Number.NEGATIVE_INFINITY
  for (const { firstOffset, lastOffset, acknowledgeTypes: types } of batches) {
    const range = `offsets ${firstOffset} to ${lastOffset}`
    if (firstOffset <= previousOffset || lastOffset < firstOffset) {
      return invalidRequest(`${range} are out of order: acknowledged ranges must ascend and not overlap`)
    }
    if (types.length !== 1 && types.length !== lastOffset - firstOffset + 1) {
      return invalidRequest(`${range} have ${types.length} acknowledge types: send one for all, or one for each`)
    }
    const unknownType = types.find(type => !ACKNOWLEDGE_TYPES.has(type))
    if (unknownType !== undefined) return invalidRequest(`${range} have the unknown acknowledge type ${unknownType}`)
    if (!mayRenew && types.includes(AcknowledgeType.renew)) {
      return invalidRequest(`${range} are renewed in a request without IsRenewAck`)
    }
    previousOffset = lastOffset
  }
  return null
}

/** The batches must have passed `validateAcknowledgements`. */
export function acknowledge(
  delivery: DeliveryState,
  memberHash: number,
  batches: readonly AcknowledgementBatch[]
): ShareError | null {
  const { startOffset, nextOffset } = delivery
  const acknowledgements: (readonly [InFlightRecord, number])[] = []
  for (const { firstOffset, lastOffset, acknowledgeTypes: types } of batches) {
    if (lastOffset >= nextOffset) return invalidRequest(`offset ${lastOffset} has not been acquired`)
    // As in Kafka, offsets below the start offset are ignored, except in a renewal, which must report the lost lock.
    const fromOffset = types.includes(AcknowledgeType.renew) ? firstOffset : Math.max(firstOffset, startOffset)
    for (let offset = fromOffset; offset <= lastOffset; offset++) {
      const type = types[types.length === 1 ? 0 : offset - firstOffset] as number
      const record = delivery.table.get(offset)
      if (record?.memberHash !== memberHash) {
        const message = `offset ${offset} is not locked by this member, or its lock has expired`
        return { errorName: 'INVALID_RECORD_STATE', message }
      }
      if (type === AcknowledgeType.gap) return invalidRequest(`offset ${offset} is a record, not a gap`)
      acknowledgements.push([record, type])
    }
  }
  for (const [record, type] of acknowledgements) {
    if (type === AcknowledgeType.accept) delivery.finish(record, 'completed')
    else if (type === AcknowledgeType.release) delivery.release(record, 'released')
    else if (type === AcknowledgeType.reject) delivery.archive(record, 'rejected')
    else if (type === AcknowledgeType.unstarted) delivery.undoDelivery(record)
    else delivery.renew(record)
  }
  return null
}
