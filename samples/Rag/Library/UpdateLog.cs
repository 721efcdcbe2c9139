using System.Collections.Immutable;
using System.Diagnostics;

namespace MiniMilvus.Rag.Library;

/// <summary>The latest changes to files. They are kept per source, so that a busy folder does not displace the others.</summary>
internal sealed class UpdateLog
{
    private const int Kept = 20;

    private readonly Lock _lock = new();
    private readonly Dictionary<string, (long Count, FileUpdate[] Latest)> _bySource = [];
    private long _count;

    /// <summary>Assigns the update's number.</summary>
    public void Add(FileUpdate update)
    {
        using var _ = _lock.EnterScope();
        var (count, latest) = Of(update.Source);
        _bySource[update.Source] = (count + 1, [.. latest.TakeLast(Kept - 1), update with { Number = ++_count }]);
    }

    /// <summary>Records the last stage of a file's updates.</summary>
    public void OnEmbedded(string source, PendingFile file)
    {
        using var _ = _lock.EnterScope();
        var (count, latest) = Of(source);
        _bySource[source] = (count, [.. latest.Select(u =>
            u.Path == file.Path && u is { Embedded: > 0, Embed.Ticks: 0 } ? u with { Embed = Stopwatch.GetElapsedTime(file.Since) } : u)]);
    }

    /// <summary>The updates of the given sources or of all, oldest first.</summary>
    public ImmutableArray<FileUpdate> Latest(IEnumerable<string>? sources = null)
    {
        using var _ = _lock.EnterScope();
        return [.. (sources ?? _bySource.Keys).SelectMany(s => Of(s).Latest).OrderBy(u => u.Number).TakeLast(Kept)];
    }

    /// <summary>As <see cref="Latest"/>, but numbered without gaps, which would reveal activity in other sources.</summary>
    public ImmutableArray<FileUpdate> Renumbered(IReadOnlyList<string> sources)
    {
        using var _ = _lock.EnterScope();
        var latest = Latest(sources);
        var first = sources.Sum(s => Of(s).Count) - latest.Length + 1;
        return [.. latest.Select((update, i) => update with { Number = first + i })];
    }

    private (long Count, FileUpdate[] Latest) Of(string source) => _bySource.GetValueOrDefault(source, (0, []));
}
