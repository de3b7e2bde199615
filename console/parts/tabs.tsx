/** A tab bar in which each tab links to its own URL. */

interface TabsProps {
  readonly label: string;
  readonly tabs: readonly { readonly title: string; readonly address: string; readonly isCurrent: boolean }[];
}

export function Tabs({ label, tabs }: TabsProps) {
  return (
    <nav class="tabs" aria-label={label}>
      {tabs.map(({ title, address, isCurrent }) => (
        <a key={title} href={address} aria-current={isCurrent ? 'page' : undefined}>
          {title}
        </a>
      ))}
    </nav>
  );
}
