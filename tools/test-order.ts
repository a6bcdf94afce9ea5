// Orders test files so that no worker starts a slow one when the others are almost done.
import path from 'node:path'
import { BaseSequencer, type TestSpecification } from 'vitest/node'
import { SLOW_TESTS } from './test-times.ts'

/** Without durations from an earlier run, as in CI, vitest goes by file size alone. */
export class SlowFilesFirst extends BaseSequencer {
  override async sort(files: TestSpecification[]): Promise<TestSpecification[]> {
    const secondsOf = ({ project, moduleId }: TestSpecification): number =>
      SLOW_TESTS[path.posix.relative(project.config.root, moduleId)] ?? 0
    const sorted = (await super.sort(files)).toSorted((a, b) => secondsOf(b) - secondsOf(a))
    // Groups files by project, because Vitest replaces a worker whenever the project changes.
    return [...Map.groupBy(sorted, ({ project }) => project).values()].flat()
  }
}
