// The rule for a remembered Fetch request: the response that a quiet partition repeats is the one that a read returns.
import { isDeepStrictEqual } from 'node:util'
import { holds } from '../../../kit/violation.ts'
import { PartitionReads, RememberedFetch } from '../../parts.ts'

const LIMITS = { includePurgedOffset: false, bytesMax: 1, bytesAtOnce: 1 }

// oxlint-disable-next-line unbound-method -- it is applied to its object below
const { report } = RememberedFetch.prototype
RememberedFetch.prototype.report = function (this: RememberedFetch, partition, response) {
  if (response === partition.quietResponse && typeof partition.reader !== 'string') {
    const { clock, topic, index } = partition.reader.replica
    const isolation = response.abortedTransactions === null ? 'uncommitted' : 'committed'
    const read = new PartitionReads({ clock, onStorageError() {} }, { ...LIMITS, isolation }).read(partition)
    holds(
      isDeepStrictEqual(response, read),
      'STALE_FETCH',
      () => `${topic}-${index} repeats ${JSON.stringify(response)}, but a read returns ${JSON.stringify(read)}`
    )
  }
  return report.call(this, partition, response)
}
