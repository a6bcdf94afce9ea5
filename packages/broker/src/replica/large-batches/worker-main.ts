// The worker thread that validates large batches.
import { nodeClock, serveTasks } from '@streambus/base/node'
import { validateLargeBatch } from './validate.ts'
import type { ValidationTasks } from './worker-validator.ts'

serveTasks<ValidationTasks>({
  validate: ({ batch, rules }) =>
    validateLargeBatch(Buffer.from(batch.buffer, batch.byteOffset, batch.length), rules, nodeClock)
})
