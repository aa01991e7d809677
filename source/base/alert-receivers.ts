export const alertReceiverKinds = ['webhook', 'ntfy', 'slack', 'teams', 'command'] as const;

export type AlertReceiverKind = (typeof alertReceiverKinds)[number];
