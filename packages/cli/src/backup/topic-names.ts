// The topics that a backup has to read in a certain order.
export const OFFSETS_TOPIC = '__consumer_offsets'
export const TRANSACTIONS_TOPIC = '__transaction_state'
export const SCHEMAS_TOPIC = '_schemas'
