// `streambus mirror promote`: checks that mirrored topics are complete, and makes them writable.
import { describeMirror, promoteMirror } from '@streambus/admin/mirror'
import { withCluster } from '../cluster.ts'
import { ExitCode } from '../exit-codes.ts'
import type { Call } from '../io.ts'
import { printResult } from '../output/table.ts'
import { confirmChange } from '../prompt.ts'

interface PromoteOptions {
  readonly topics?: string
  readonly force?: boolean
  readonly dryRun?: boolean
  readonly yes?: boolean
}

export function mirrorPromote(call: Call<PromoteOptions>): Promise<number> {
  const { topics: pattern, force: isForced = false, dryRun: validateOnly = false } = call.options
  return withCluster(call, async cluster => {
    const { name, topics: all } = await describeMirror(cluster, call.args[0] as string)
    const topics =
      pattern === undefined ? null : all.map(topic => topic.name).filter(each => each.match(`^(?:${pattern})$`))
    if (!validateOnly && !(await confirmChange(call, `promote mirror ${name}?`, 'promoted'))) return ExitCode.failure
    const result = await promoteMirror(cluster, { name, topics, isForced, validateOnly })
    return printResult(call, result, validateOnly ? 'all checks pass' : 'promoted')
  })
}
