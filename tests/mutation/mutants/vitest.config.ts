// Configures vitest for the second stage: the files in MUTANT_TEST_FILES run in that order, in one instrumented worker.
import path from 'node:path'
import { defineConfig } from 'vitest/config'
import { BaseSequencer, type TestSpecification } from 'vitest/node'
import base from '../../../vitest.config.ts'

const files = JSON.parse(process.env['MUTANT_TEST_FILES'] ?? '[]') as string[]
const root = path.resolve(import.meta.dirname, '../../..')
const { projects: _, setupFiles = [], ...inherited } = base.test ?? {}

class ListedOrder extends BaseSequencer {
  override async sort(specifications: TestSpecification[]): Promise<TestSpecification[]> {
    const rank = ({ moduleId }: TestSpecification): number => files.findIndex(file => moduleId.endsWith(file))
    return specifications.toSorted((a, b) => rank(a) - rank(b))
  }
}

export default defineConfig({
  root,
  test: {
    ...inherited,
    include: files,
    setupFiles: ['./tests/mutation/mutants/vitest-setup.ts', ...[setupFiles].flat()],
    isolate: false,
    maxWorkers: 1,
    sequence: { sequencer: ListedOrder, setupFiles: 'list' }
  }
})
