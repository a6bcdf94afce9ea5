// Arguments and help of `streambus verify-audit`.
import { type Definition, examples, lazy } from './define.ts'

/** `verify-audit`: the offline check of the audit log. */
export function defineVerifyAudit(definition: Definition): void {
  definition.program
    .command('verify-audit <file>')
    .description("verify the audit log's hash chain; exit code 4 if the log was tampered with")
    .action(lazy(definition, async () => (await import('../commands/verify-audit.ts')).verifyAuditLog))
    .addHelpText(
      'after',
      `${examples([['streambus verify-audit /var/log/streambus/audit.log', 'includes the rotated files audit.log.1, .2, …']])}

Each line's hash covers that line and all earlier ones. The command prints the last sequence number and hash. Record
them elsewhere regularly, because truncation at the end of the log is otherwise undetectable.`
    )
}
