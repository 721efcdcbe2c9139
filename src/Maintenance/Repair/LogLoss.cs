using MiniMilvus.Core.Time;
using MiniMilvus.Woodpecker.Inspection;

namespace MiniMilvus.Maintenance.Repair;

/// <summary>What is damaged in one log, and what giving that up would cost.</summary>
public sealed class LogLoss
{
    internal LogLoss(
        LogInspection log, IReadOnlyList<string> problems, IReadOnlyList<LostEntries> entries, string? refusal,
        IReadOnlyList<SegmentInspection> rewritten, LogReconstruction reconstruction) =>
        (Log, Problems, Entries, Refusal, Rewritten, Reconstruction) = (log, problems, entries, refusal, rewritten, reconstruction);

    public LogInspection Log { get; }

    /// <summary>Each damaged block with its place.</summary>
    public IReadOnlyList<string> Problems { get; }

    /// <summary>Empty when only headers or footers are damaged.</summary>
    public IReadOnlyList<LostEntries> Entries { get; }

    /// <summary>Why <see cref="LogRepair.RepairAsync"/> cannot repair it, and what to do instead; null when it can.</summary>
    public string? Refusal { get; }

    /// <summary>Segments whose files are to be written anew, those without damage first.</summary>
    internal IReadOnlyList<SegmentInspection> Rewritten { get; }

    internal LogReconstruction Reconstruction { get; }

    /// <summary>The tick after which all entries are given up.</summary>
    internal Timestamp CutAfter { get; init; }
}
