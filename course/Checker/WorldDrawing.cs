using MiniMilvus.Course.Replays;

namespace MiniMilvus.Course.Checking;

/// <summary>Draws one step of chapters 1 to 8. A message is drawn as durable when storage has it, whatever its server believes.</summary>
internal sealed class WorldDrawing(World world)
{
    private readonly StorageDrawing _storage = new(world);
    private readonly ServerWatch _newest = world.Servers[^1];

    private IEnumerable<Link> Stores => world.Chapter.Shown.Where(link => link is >= Link.Store1 and <= Link.Store3);

    public ReplayStep Draw(string node, string text)
    {
        // The panels come first, because they find the copies that decide the state of each cell.
        var panels = Memory().Concat(Storage()).ToList();

        // Ticks exist only in a server's memory, and a signal has no reply.
        var entries = world.Ledger.Entries.Where(e => e.Message.Operation != Operation.Tick || !e.Server.Process.IsDead);
        var messages = world.Trace.InFlight().Where(message => message.From != SimulatedServer.ServiceOf(Link.Signal));
        return new(node, text, [.. entries.Select(CellOf)], [.. States()], [.. messages]) { Panels = panels };
    }

    private static Block[] Blocks(IEnumerable<Message> messages, BlockState state) => [.. messages.Select(m => new Block($"{m}", state))];

    private static NodeState StateOf(string node, SimulatedServer process, string status, string? at) =>
        process.IsDead ? new(node, "dead", null, IsDown: true)
        : new(node, process.IsPaused ? "paused" : status, at, IsDown: false) { IsPaused = process.IsPaused };

    private bool Shows(Link link) => world.Chapter.Shown.Contains(link);

    private IEnumerable<Panel> Memory()
    {
        if (world.Chapter.Number == 2)
        {
            var waiting = world.Ledger.Entries.Where(e => e.Server == _newest && e.State == CellState.Pending && !_newest.HasLogFailed);
            yield return InMemory(_newest.Process.Name,
            [
                new("being written", Blocks(_newest.Writing, BlockState.Memory)),
                new("waiting", Blocks(waiting.Select(e => e.Message).Except(_newest.Writing), BlockState.Pending)),
            ]);
        }

        if (Shows(Link.QueryTail))
        {
            yield return InMemory("query node", Segments());
        }

        if (Shows(Link.DataFiles))
        {
            var unflushed = Received(Link.DataTail).Where(m => m.Timestamp > _storage.Catalog.Checkpoint);
            yield return InMemory("data node", [new("received, not yet flushed", Blocks(unflushed, BlockState.Memory))]);
        }

        Panel InMemory(string title, IEnumerable<Strip> strips) => new(title, _newest.Process.IsDead ? [] : [.. strips]);
    }

    private IEnumerable<Panel> Storage()
    {
        var files = (SimulatedFiles)_newest.Process.Files;
        if (world.Chapter.Number == 1)
        {
            yield return _storage.Disk("page cache", files) with { Status = "what a read returns" };
            yield return _storage.Disk("disk", files, isSyncedOnly: true) with { Status = "what is sure to survive a power cut" };
        }
        else if (world.Chapter.SharesDisk)
        {
            var syncs = world.Origins.Requests.SkipWhile(request => !request.Text.StartsWith("appends", StringComparison.Ordinal))
                .Count(request => request.Text == "syncs log");
            yield return _storage.Disk("disk", files) with { Status = world.Chapter.Number == 2 ? $"syncs so far: {syncs}" : null };
        }

        var ownDisks = world.Servers.Select(server => server.Process).Where(process => !world.Chapter.SharesDisk && !process.IsDead)
            .Select(process => _storage.Disk($"disk of {process.Name}", (SimulatedFiles)process.Files));
        foreach (var panel in ownDisks.Where(disk => disk.Strips.Count > 0).Concat(Stores.Select(_storage.Store)))
        {
            yield return panel;
        }

        if (_storage.Bucket() is var bucket && (bucket.Strips.Count > 0 || Shows(Link.DataFiles) || world.Chapter.Log == LogKind.Bucket))
        {
            yield return bucket;
        }

        if (world.Chapter.Log != LogKind.File)
        {
            yield return _storage.Metadata();
        }
    }

    /// <summary>What the query node has been given. Searching it would show more, but could change the run that is being drawn.</summary>
    private IEnumerable<Strip> Segments()
    {
        var downloads = world.Origins.Requests.Where(r => r.Server == _newest.Process && r.Link == Link.QueryFiles).ToList();
        var replies = world.Scheduler.Pending.Count(e => e.Link == Link.QueryFiles && e.Message?.From == "bucket");
        var files = downloads.SkipLast(replies).Select(download => download.Text.Split(' ', 2)[1]).Distinct()
            .Select(name => (Name: name, Messages: Message.Decode(world[$"files/{name}"] ?? ""))).ToList();
        var loaded = files.SelectMany(file => file.Messages).ToList();
        var known = Received(Link.QueryTail).Union(loaded).ToList();
        foreach (var (name, messages) in files)
        {
            yield return new("sealed segment", Rows(messages), StripKind.Sealed) { Status = name };
        }

        // A wrong handoff leaves rows in the growing segment that are sealed too.
        var rows = Received(Link.QueryTail).Where(m => m.Operation == Operation.Insert).ToList();
        yield return new("growing segment", Rows(rows.TakeLast(GrowingRows() ?? rows.Except(loaded).Count())), StripKind.Growing);
        if (world.Ledger.History.Except(known).ToList() is { Count: > 0 } behind)
        {
            yield return new("not received yet", Blocks(behind, BlockState.Pending));
        }

        Block[] Rows(IEnumerable<Message> messages) =>
        [
            .. messages.Where(m => m.Operation == Operation.Insert).Select(row =>
                known.Find(m => m.Operation == Operation.Delete && m.Key == row.Key && m.Timestamp > row.Timestamp) is { } delete
                    ? new Block($"row {row.Key}", BlockState.Deleted) { Detail = $"t{row.Timestamp} until t{delete.Timestamp}" }
                    : new Block($"row {row.Key}", BlockState.Memory) { Detail = $"since t{row.Timestamp}" }),
        ];
    }

    private int? GrowingRows()
    {
        try
        {
            return _newest.Started.IsCompleted ? _newest.Started.Result?.GrowingRows : null;
        }
        catch (Exception)
        {
            return null; // The checker reports the learner's exception when it reads the property itself.
        }
    }

    private IEnumerable<Message> Received(Link reader) =>
        world.Ledger.History.Where(message => message.Timestamp <= _newest.Positions.GetValueOrDefault(reader));

    private LogCell CellOf(Ledger.Entry entry)
    {
        var (message, server) = entry;
        var state = message.Operation == Operation.Tick || entry.State == CellState.Lost ? entry.State
            : message.Timestamp <= world.Ledger.Truncated ? CellState.Truncated
            : _storage.IsDurable(message) ? CellState.Durable
            : _storage.IsStored(message) || !(server.Process.IsDead || server.HasLogFailed) ? CellState.Pending
            : CellState.Lost;
        return new($"t{message.Timestamp}", $"{message}".Split(' ', 2)[1], Enum.Parse<CellKind>($"{message.Operation}"), state)
        {
            IsAcknowledged = server.Client.Acknowledged.Contains(message.Timestamp),
        };
    }

    private IEnumerable<NodeState> States()
    {
        // A dead server gives its place to its successor.
        foreach (var server in world.Servers.Where(server => !server.Process.IsDead || server == _newest))
        {
            var status = server.HasLogFailed || server.Started is { IsCompletedSuccessfully: true, Result: null } ? "failed"
                : server.IsDeposed ? "deposed"
                : server.Started.IsCompleted ? "running"
                : "recovering";
            var epoch = world.Chapter.Number < 6 ? "" : $"epoch {server.Process.Epoch}, ";
            yield return StateOf(server.Process.Name, server.Process, epoch + status, null);
        }

        foreach (var (shown, reader) in new[] { (Link.QueryTail, Link.QueryTail), (Link.DataFiles, Link.DataTail) })
        {
            if (Shows(shown))
            {
                var position = _newest.Positions.GetValueOrDefault(reader);
                var last = world.Ledger.Entries.LastOrDefault(e => e.Message.Timestamp <= position && e.State == CellState.Durable);
                var status = $"{(reader == Link.QueryTail && world.Chapter.Number > 3 ? "safe time" : "position")} t{position}";
                yield return StateOf(_newest.Process.RoleOf(reader), _newest.Process, status, last is null ? null : CellOf(last).Id);
            }
        }

        foreach (var service in world.Chapter.Shown.Where(link => Stores.Contains(link) || world.StoppedStores.Contains(link)))
        {
            var isDown = world.StoppedStores.Contains(service);
            yield return new(SimulatedServer.ServiceOf(service), isDown ? "down" : "", null, isDown);
        }
    }
}
