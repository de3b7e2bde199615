/** Shows the CLI command that is equivalent to a view, with a copy button. */
import { useEffect, useRef, useState } from 'preact/hooks';

/** Time for which the copy button shows its confirmation. */
const COPIED_MS = 1_500;

export function Command({ line }: { readonly line: string }) {
  const text = useRef<HTMLElement>(null);
  return (
    <p class="command">
      <span class="soft">CLI command</span>
      <code ref={text}>{line}</code>
      <CopyButton text={line} fallbackElement={() => text.current} />
    </p>
  );
}

interface CopyButtonProps {
  readonly text: string;
  readonly label?: string;
  /**
   * Returns the element to select if the Clipboard API is unavailable. Browsers provide the API only over HTTPS and
   * on localhost.
   */
  readonly fallbackElement?: () => HTMLElement | null;
}

export function CopyButton({ text, label = 'Copy', fallbackElement }: CopyButtonProps) {
  const [feedback, setFeedback] = useState<string | undefined>();
  useEffect(() => {
    if (feedback === undefined) return undefined;
    const timer = setTimeout(() => {
      setFeedback(undefined);
    }, COPIED_MS);
    return () => {
      clearTimeout(timer);
    };
  }, [feedback]);
  const copy = async (): Promise<void> => {
    // `navigator.clipboard` is undefined if the page was loaded over plain HTTP from a remote host.
    const clipboard = navigator.clipboard as Clipboard | undefined;
    try {
      if (clipboard === undefined) throw new Error('the Clipboard API is unavailable');
      await clipboard.writeText(text);
      setFeedback('Copied');
    } catch {
      const element = fallbackElement?.();
      if (element) getSelection()?.selectAllChildren(element);
      setFeedback(element ? 'Selected: press Ctrl+C' : 'Clipboard unavailable');
    }
  };
  return (
    <button type="button" class="plain" onClick={() => void copy()}>
      <span aria-live="polite">{feedback ?? label}</span>
    </button>
  );
}
