// Arguments and help of `streambus completion`, and of the hidden `complete` that its scripts call.
import { Argument } from 'commander'
import { type Definition, examples, lazy } from './define.ts'

export function defineCompletion(definition: Definition): void {
  const { program } = definition
  program
    .command('completion')
    .description('print a shell completion script for commands, options, topics and groups')
    .addArgument(new Argument('<shell>').choices(['bash', 'zsh', 'fish']))
    .action(lazy(definition, async () => (await import('../commands/completion.ts')).completion))
    .addHelpText(
      'after',
      examples([
        ['source <(streambus completion bash)', 'in ~/.bashrc'],
        ['source <(streambus completion zsh)', 'in ~/.zshrc, after compinit'],
        ['streambus completion fish | source', 'in ~/.config/fish/config.fish']
      ])
    )

  // The shell completion scripts pass the words typed so far; the last may be empty. `--` stops option parsing.
  program
    .command('complete', { hidden: true })
    .argument('[word...]')
    .helpOption(false)
    .action(
      lazy<object>(definition, async () => {
        const { complete } = await import('../commands/complete.ts')
        return call => complete(call, program)
      })
    )
}
