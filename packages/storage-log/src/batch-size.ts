// Rejects batches that are too large for a log.
import type { LogConfig } from './config.ts'
import { AppendRefused } from './errors.ts'
import type { AppendOrigin } from './log-options.ts'

/** Throws AppendError if the batch is too large for the log. */
export function checkBatchSize(sizeBytes: number, origin: AppendOrigin, config: LogConfig): void {
  const { maxMessageBytes, segmentBytes } = config
  if (sizeBytes > maxMessageBytes && (origin === 'client' || origin === 'coordinator')) {
    const message = `a batch of ${sizeBytes} bytes is larger than max.message.bytes (${maxMessageBytes})`
    throw new AppendRefused('MESSAGE_TOO_LARGE', message)
  }
  // Raft limits its entries itself, and cannot take back one that it has proposed.
  if (sizeBytes > segmentBytes && origin !== 'raft') {
    const message = `a batch of ${sizeBytes} bytes is larger than segment.bytes (${segmentBytes})`
    throw new AppendRefused('RECORD_LIST_TOO_LARGE', message)
  }
}
