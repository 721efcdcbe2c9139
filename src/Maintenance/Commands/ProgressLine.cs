using System.Globalization;

namespace MiniMilvus.Maintenance.Commands;

/// <summary>A line on a terminal that is overwritten as work proceeds, and erased at the end.</summary>
/// <param name="terminal"><see cref="TextWriter.Null"/> if there is none.</param>
internal sealed class ProgressLine(TextWriter terminal, TimeProvider time) : IDisposable
{
    private static readonly TimeSpan s_interval = TimeSpan.FromMilliseconds(200);

    private long? _shownAt;
    private int _width;

    public void Show(FormattableString progress)
    {
        if (_shownAt is { } last && time.GetElapsedTime(last) < s_interval)
        {
            return;
        }

        // The cursor returns to the start, so that a message on the same terminal replaces the line.
        var text = progress.ToString(CultureInfo.InvariantCulture);
        _width = Math.Max(_width, text.Length);
        terminal.Write($"{text.PadRight(_width)}\r");
        _shownAt = time.GetTimestamp();
    }

    public void Erase()
    {
        if (_width > 0)
        {
            terminal.Write($"{new string(' ', _width)}\r");
        }

        _width = 0;
    }

    public void Dispose() => Erase();
}
