// The error that lists everything that is wrong with a configuration.
/** All errors of a configuration. Each names the setting, its value, its location and a remedy. */
export class ConfigErrors extends Error {
  override readonly name = 'ConfigErrors'
  readonly problems: readonly string[]

  constructor(problems: readonly string[]) {
    const count = problems.length === 1 ? 'an error' : `${problems.length} errors`
    super(`the configuration has ${count}:\n${problems.map(problem => `  - ${problem}`).join('\n')}`)
    this.problems = problems
  }
}
