/** Renders a broker ID with its colour, which is the same in every view. */

/**
 * Returns the CSS colour for a broker index. The style sheet defines `--broker-0` to `--broker-6`, because a
 * cluster has at most seven brokers.
 */
export function brokerColour(index: number): string {
  return index < 0 ? 'var(--nobody)' : `var(--broker-${String(index % 7)})`;
}

export function BrokerName({ id, brokers }: { readonly id: string; readonly brokers: readonly string[] }) {
  return (
    <bdi class="broker-name">
      <i class="swatch" style={{ background: brokerColour(brokers.indexOf(id)) }} />
      {id}
    </bdi>
  );
}
