// Builds the sink through which share partitions write their dead letters.
import type { DeadLetterSink } from '../../share/dead-letter.ts'
import { DeadLetterWriter, type DeadLetterWriterOptions } from '../../share/dead-letter-writer.ts'
import type { DataAccess } from './data-access.ts'

export interface DeadLetterSinkOptions extends Omit<DeadLetterWriterOptions, 'writer'> {
  readonly data: Pick<DataAccess, 'writer'>
}

export function createDeadLetterSink({ controller, settings, clock, data }: DeadLetterSinkOptions): DeadLetterSink {
  return new DeadLetterWriter({ controller, settings, clock, writer: data.writer })
}
