// Skips a test whose client turns out to be missing.
import type { TestContext } from 'vitest'

/** Also prints the line from which `test:long all` learns that the run was partial. */
export function skip(context: TestContext, client: string, reason: string | undefined): never {
  console.log(`SKIPPED ${client}: ${reason}`)
  return context.skip(reason)
}
