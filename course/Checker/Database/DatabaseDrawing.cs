using MiniMilvus.Course.Replays;

namespace MiniMilvus.Course.Checking;

/// <summary>The state of chapter 14, as a replay shows it.</summary>
internal sealed class DatabaseDrawing(DatabaseWorld world)
{
    private const int CellsMax = 24;
    private readonly DatabaseWatch _watch = world.Current;

    private bool IsDead => _watch.Process.IsDead;

    public ReplayStep Draw(string node, string text) => new(
        node, text, [.. world.History.TakeLast(CellsMax).Select(CellOf)],
        [
            new("server", IsDead ? "dead" : $"process {_watch.Process.Epoch}", null, IsDead),
            StateOf("data node", _watch.DataPosition, job => job != Act.HandOff),
            StateOf("query node", _watch.QueryPosition, job => job == Act.HandOff),
        ],

        // A reader's replies would show the packed vectors.
        [.. world.Trace.InFlight().Select(message => message.From == "log" ? message with { Text = "changes" } : message)])
    {
        Panels = [Bucket(), Segments("metadata", _watch.Manifest), Segments("query node", IsDead ? null : _watch.HandedOver)],
    };

    private static Panel Segments(string title, Manifest? manifest) => new(title,
    [
        .. from entry in manifest?.Segments ?? []
           let state = entry.IndexFile is null ? BlockState.Missing : title == "metadata" ? BlockState.Durable : BlockState.Memory
           select new Strip(entry.RowFile, [new(entry.IndexFile ?? "no index", state)], StripKind.Sealed)
           {
               Status = entry.Deletes.Count == 0 ? null : $"{entry.Deletes.Count} deleted",
           },
    ])
    { Status = manifest is null ? null : $"manifest version {manifest.Version}, checkpoint t{manifest.Checkpoint}" };

    private LogCell CellOf(Change change) => new(
        $"t{change.Timestamp}", change.Key, change.Operation == Operation.Insert ? CellKind.Insert : CellKind.Delete,
        change.Timestamp <= world.Truncated ? CellState.Truncated : CellState.Durable)
    { IsAcknowledged = world.Acknowledged.Contains(change.Timestamp) };

    private NodeState StateOf(string node, long position, Func<Act, bool> isOwn) => IsDead ? new(node, "dead", null, true) : new(
        node, string.Join(", ", _watch.Running.Where(isOwn).Select(job => NodeWatch.NameOf(job)["the ".Length..]).DefaultIfEmpty("idle")),
        position == 0 ? null : $"t{position}", IsDown: false);

    private Panel Bucket() => new("bucket",
    [
        new("files", [.. _watch.Server.Files.Names.Select(file =>
            new Block(file, _watch.Manifest.Files.Contains(file) ? BlockState.Durable : BlockState.Unused))]),
    ]);
}
