using MiniMilvus.Core;

namespace MiniMilvus.Maintenance.Repair;

/// <summary>Entries of a log that lie together and are given up.</summary>
/// <param name="Until">Exclusive.</param>
/// <param name="IsDamaged">False: they are intact, and belong to a transaction that has lost a part.</param>
/// <param name="Collections">
/// Whose rows or deletes they may be: those that do not have everything below in files. Empty: nothing is lost.
/// </param>
public sealed record LostEntries(LogPosition From, LogPosition Until, bool IsDamaged, IReadOnlyList<string> Collections)
{
    public long Count => Until.Entry - From.Entry;

    /// <summary>Whether later entries may be lost too, because nothing records the end of the log.</summary>
    internal bool IsOpenEnded { get; init; }
}
