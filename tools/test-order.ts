// Orders test files so that no worker starts a slow one when the others are almost done.
import { BaseSequencer, type TestSpecification } from 'vitest/node'

/** Simulations, real processes and browsers: small files that run for a long time. */
const SLOW = /\/(tests|bench|sim|cluster|process|crash|backup|compression|planted|console)\//

/** Without durations from an earlier run, as in CI, vitest goes by file size alone. */
export class SlowFilesFirst extends BaseSequencer {
  override async sort(files: TestSpecification[]): Promise<TestSpecification[]> {
    const rank = ({ project, moduleId }: TestSpecification): number => {
      if (project.config.isolate) return 0
      return SLOW.test(moduleId.slice(project.config.root.length)) ? 1 : 2
    }
    return (await super.sort(files)).toSorted((a, b) => rank(a) - rank(b))
  }
}
