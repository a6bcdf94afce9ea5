// Orders test files so that no worker starts a slow one when the others are almost done.
import { BaseSequencer, type TestSpecification } from 'vitest/node'

/** Simulations, real processes and browsers: small files that run for a long time. */
const SLOW = /\/(tests|bench|sim|cluster|process|crash|backup|compression|planted|console)\//

/** Without durations from an earlier run, as in CI, vitest goes by file size alone. */
export class SlowFilesFirst extends BaseSequencer {
  override async sort(files: TestSpecification[]): Promise<TestSpecification[]> {
    const isSlow = ({ project, moduleId }: TestSpecification): boolean =>
      SLOW.test(moduleId.slice(project.config.root.length))
    const rank = (file: TestSpecification): number => (file.project.config.isolate ? 0 : isSlow(file) ? 1 : 2)
    const sorted = (await super.sort(files)).toSorted((a, b) => rank(a) - rank(b))
    // Groups files by project, because Vitest replaces a worker whenever the project changes.
    return [...Map.groupBy(sorted, ({ project }) => project).values()].flat()
  }
}
