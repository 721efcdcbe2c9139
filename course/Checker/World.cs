using System.Text.Json;
using MiniMilvus.Course.Replays;

namespace MiniMilvus.Course.Checking;

/// <summary>Chapters 1 to 8: one log, and the servers that own it one after the other.</summary>
internal sealed class World(LogChapter chapter, RunOptions options) : Simulation(chapter, options)
{
    private SimulatedFiles _files = new();
    private (string? Json, long Epoch) _metadata;

    public override LogChapter Chapter => (LogChapter)base.Chapter;

    public Ledger Ledger => field ??= new(this);

    public Origins Origins => field ??= new(this);

    /// <summary>Oldest first.</summary>
    public List<ServerWatch> Servers { get; } = [];

    /// <summary>Reported after the final check, unless a failure that names the cause better comes first.</summary>
    public Failure? Deferred { get; set; }

    public bool IsDamaged { get; private set; }

    private ServerWatch Newest => Servers[^1];

    protected override Failure? Unfinished => Newest.Unfinished;

    protected override bool IsClientWaiting => Newest.Client.Unanswered.Any();

    protected override IEnumerable<Step> Ending =>
        Chapter.HasSearches ? [new(Act.Search), new(Act.PowerCut), new(Act.Search)] : [new(Act.PowerCut)];

    public override ReplayStep Draw(string node, string text) => new WorldDrawing(this).Draw(node, text);

    public override Func<T> Watch<T>(SimulatedServer server, Link link, string request, Func<T> effect) =>
        Trace.IsEnabled ? Origins.Watch(server, link, request, effect) : effect;

    public void MarkRecordEnd() => _files.MarkRecordEnd();

    public override void End()
    {
        base.End();
        if (Deferred is { } failure)
        {
            Fail(failure.Rule, failure.Explanation);
        }
    }

    protected override void Boot() => StartServer();

    protected override string RoleOf(Link link) => Newest.Process.RoleOf(link);

    protected override void AfterEvent()
    {
        Newest.CheckAcknowledgmentOrder();
        if (Chapter.Number == 1 && _files.TruncatedIntact == FileLog.Name && !Newest.Started.IsCompleted)
        {
            Fail("W16", "Recovery truncated a file that has no torn tail. That would cut off whatever another server has just appended.");
        }

        if (Chapter.Number == 6 && this["metadata/log"] is { } json && json != _metadata.Json)
        {
            var epoch = JsonSerializer.Deserialize<LogState>(json)!.Epoch;
            if (epoch < _metadata.Epoch)
            {
                Fail("W9", $"The epoch in the metadata went back from {_metadata.Epoch} to {epoch}.");
            }

            _metadata = (json, epoch);
        }
    }

    protected override void Perform(Step step)
    {
        var server = Newest.Process;
        switch (step.Act)
        {
            case Act.Insert or Act.Delete or Act.Search or Act.Flush:
                Newest.Client.Send(step);
                break;
            case Act.InsertAtOldServer:
                Servers.SkipLast(1).LastOrDefault(old => !old.Process.IsDead)?.Client.Send(step with { Act = Act.Insert });
                break;
            case Act.PowerCut or Act.Kill when !Chapter.SharesDisk:
                Restart([Newest], $"the machine of {server.Name} is destroyed, with its disk");
                break;
            case Act.PowerCut:
                Restart(Servers, $"power cut; the disk loses {_files.PowerCut(step.Variant)}");
                break;
            case Act.Kill:
                Restart([Newest], $"kill -9 {server.Name}; unsynced data stays in the page cache");
                break;
            case Act.Damage when _files.Damage(step.Variant) is { } place:
                IsDamaged = true;
                Restart(Servers, $"{server.Name} is stopped, and the disk damages {place}");
                break;
            case Act.TakeOver:
                StartServer();
                break;
            case Act.Pause when !server.IsPaused:
                server.IsPaused = true;
                Trace.Fault($"{server.Name} is paused");
                break;
            case Act.Resume:
                foreach (var paused in Servers.Select(s => s.Process).Where(p => p is { IsPaused: true, IsDead: false }))
                {
                    paused.IsPaused = false;
                    Trace.Fault($"{paused.Name} resumes");
                }

                break;
            default:
                base.Perform(step);
                break;
        }
    }

    private void Restart(List<ServerWatch> victims, string fault)
    {
        foreach (var victim in victims)
        {
            victim.Process.IsDead = true;
            Scheduler.Cancel(victim.Process);
        }

        Trace.Fault(fault);
        StartServer();
    }

    private void StartServer()
    {
        _files = Chapter.SharesDisk ? _files : new();
        var server = new ServerWatch(this, new SimulatedServer(this, Servers.Count + 1, _files), Parts);
        Servers.Add(server);
        Trace.Add(server.Process.Name, Chapter.Number < 6 ? "starts" : $"starts with epoch {server.Process.Epoch}");
        server.Start();
    }
}
