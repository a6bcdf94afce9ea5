// Arguments and help of the `streambus txn` commands.
import type { Command } from 'commander'
import { collect, type Definition, examples, lazy, withWatch } from './define.ts'

export function defineTxn(definition: Definition): void {
  const txn = definition.program.command('txn').description('list, describe and abort transactions')
  txn.addHelpText('after', examples([['streambus txn find-hanging', 'finds what blocks read_committed consumers']]))
  defineList(definition, txn)
  defineDescribe(definition, txn)
  defineFindHanging(definition, txn)
  defineAbort(definition, txn)
}

function defineList(definition: Definition, txn: Command): void {
  const command = txn
    .command('list')
    .description('list transactional ids and their states')
    .option('--state <state>', 'only ids in this state, such as Ongoing or CompleteAbort (repeatable)', collect)
    .option('--open', 'only ids with an open transaction')
  withWatch(command)
    .action(lazy(definition, async () => (await import('../commands/txn.ts')).txnList))
    .addHelpText(
      'after',
      examples([
        ['streambus txn list', ''],
        ['streambus txn list --open --watch', 'follows open transactions live']
      ])
    )
}

function defineDescribe(definition: Definition, txn: Command): void {
  txn
    .command('describe <id...>')
    .description('show state, producer, age and partitions of transactional ids')
    .action(lazy(definition, async () => (await import('../commands/txn.ts')).txnDescribe))
    .addHelpText('after', examples([['streambus txn describe billing-1', '']]))
}

function defineFindHanging(definition: Definition, txn: Command): void {
  txn
    .command('find-hanging')
    .description('find hanging transactions: open in a partition, but unknown to their coordinator')
    .option('-t, --topic <topic[:0,1,…]>', 'only this topic, or some of its partitions (repeatable)', collect)
    .action(lazy(definition, async () => (await import('../commands/txn.ts')).txnFindHanging))
    .addHelpText(
      'after',
      `${examples([
        ['streambus txn find-hanging', 'in all topics'],
        ['streambus txn find-hanging --topic orders:0', '']
      ])}

A hanging transaction never completes, so it blocks the last stable offset and all read_committed consumers.
Abort it with \`streambus txn abort --hanging\`.`
    )
}

function defineAbort(definition: Definition, txn: Command): void {
  txn
    .command('abort [id...]')
    .description('abort the open transactions of transactional ids, or hanging transactions')
    .option('--hanging', 'abort the transactions that `streambus txn find-hanging` reports')
    .option('-t, --topic <topic[:0,1,…]>', 'with --hanging: only in this topic or partition (repeatable)', collect)
    .option('-y, --yes', 'skip the confirmation prompt')
    .action(lazy(definition, async () => (await import('../commands/txn.ts')).txnAbort))
    .addHelpText(
      'after',
      `${examples([
        ['streambus txn abort billing-1', 'prompts first; cannot be undone'],
        ['streambus txn abort --hanging --topic orders', '']
      ])}

read_committed consumers never see the records of an aborted transaction. A producer that still uses the transactional
id is fenced and must be restarted.`
    )
}
