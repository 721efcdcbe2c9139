using MiniMilvus.Course.Checking;

namespace MiniMilvus.Course.Playground;

/// <summary>One run of the checker's simulation, in which the reader's moves replace the schedule.</summary>
internal sealed class Session
{
    private const int StepsMax = 600, AdvanceMs = 250, Letters = 26;
    private readonly Scene _scene;
    private readonly HashSet<Control> _active = [];
    private readonly Random _scatter = new(1);
    private readonly Dictionary<Control, int> _sliders = new() { [Scenes.Rate] = 100, [Scenes.Interval] = 200 };
    private int _moves, _inserts, _deletes;
    private bool _isChecked;

    public Session(Scene scene, Switch[] off)
    {
        _scene = scene;
        var progress = new Progress { ThreadId = Environment.CurrentManagedThreadId };

        // Outside its story, chapter 11 would report the missing seal before the reader has seen what it costs.
        var options = new RunOptions(Switch.PartsWithout(off), progress, IsStory: off.Contains(Switch.Sealing), IsTraced: true);
        World = Chapter.Get(scene.Number).CreateWorld(options);
        World.Trace.IsMuted = true;
        World.Start();
        Array.ForEach(scene.Setup, step => World.Play(WithRow(step)));
        if (World is BufferWorld)
        {
            MeasureBothBuffers();
        }

        World.Trace.IsMuted = false;
        World.Trace.Add("client", "is ready");
    }

    public Simulation World { get; }

    public bool IsOver => World.IsOver || _isChecked || IsFull;

    /// <summary>The checker takes a very long run for an endless loop. Here it is the reader who has made it long.</summary>
    public bool HasBrokenRule => World.Failure is { Rule: not Rules.Loop };

    /// <summary>What the steps do not say about the last move.</summary>
    public string? Notice
    {
        get => HasBrokenRule ? null
            : _isChecked && !World.IsOver ? "The final check passed: no rule was broken. Undo to continue."
            : IsFull ? "This run has reached its maximum length. Undo or start over."
            : field;
        private set;
    }

    private bool IsFull => _moves >= Script.MovesMax || World.Trace.Count >= StepsMax || World.Scheduler.IsExhausted;

    public bool IsActive(Control control) => _active.Contains(control);

    public int? ValueOf(Control control) => _sliders.TryGetValue(control, out var value) ? value : null;

    public bool Allows(Control control) => !IsOver && control.Step.Act switch
    {
        Act.Insert => _inserts + control.Step.Count <= _scene.RowsMax,
        Act.Delete => _deletes + control.Step.Count <= _inserts,
        Act.InsertAtOldServer => ((World)World).Servers.SkipLast(1).Any(server => !server.Process.IsDead),
        Act.Pause when World is World log => !log.Servers[^1].Process.IsPaused,
        Act.Resume when World is World log => log.Servers.Exists(server => server.Process is { IsPaused: true, IsDead: false }),
        _ => true,
    };

    /// <summary>A move that is not allowed is skipped. It may have been made before a switch was changed.</summary>
    public void Play(Move move)
    {
        var before = World.Trace.Count;
        if (Allows(move.Control))
        {
            Perform(move);
        }

        _moves++;
        Notice = World is World { Servers: [.., { HasLogFailed: true } or { Started: { IsCompleted: true, Result: null } }] }
            ? "The server cannot use its log, so it accepts no writes. Replace it with a new server to recover."
            : move.IsManual ? "Time stands still. Advance it with One step or Continue."
            : World.Trace.Count > before ? null
            : "Nothing new happened: the system is idle, or waits for a fault to end.";
    }

    private void Perform(Move move)
    {
        var (control, step) = (move.Control, move.Control.Step);
        var (before, deadline) = (World.Trace.Count, World.Scheduler.Now + AdvanceMs);
        if (control == Control.FinalCheck)
        {
            World.Trace.Add("checker", "heals every fault and waits for the system to catch up");
            World.End();
            _isChecked = true;
        }
        else if (control.Values is not null)
        {
            _sliders[control] = move.Value;
            MeasureBothBuffers();
        }
        else if (control == Control.OneStep)
        {
            World.RunWhile(() => World.Trace.Count == before && World.Scheduler.Now < deadline);
        }
        else if (control == Control.Continue)
        {
            World.RunWhile(() => World.Scheduler.Now < deadline);
            World.Play(step);
        }
        else
        {
            if (control.Opposite is { } opposite && !_active.Add(control))
            {
                _active.Remove(control);
                step = step with { Act = opposite.Act };
            }

            if (step.Act is Act.LoseRequest or Act.LoseReply)
            {
                var message = step.Link == Link.Disk ? "sync will fail"
                    : step.Act == Act.LoseReply ? "reply will be lost" : "request will be lost";
                World.Trace.Fault($"{SimulatedServer.ServiceOf(step.Link)}: the next {message}");
            }

            // Many equal vectors split the graph, which chapter 9 leaves as an open question. So a row lands slightly beside the click.
            var point = step.Act == Act.Insert ? move.Point + (Shapes.Anywhere(_scatter) / 200) : move.Point;
            World.Play(WithRow(step) with { Point = point, Events = move.IsManual ? 0 : Step.UntilQuiet });
        }
    }

    private void MeasureBothBuffers() => Array.ForEach([false, true], isQuorum =>
        World.Play(BufferChapter.Measure(isQuorum, _sliders[Scenes.Rate], _sliders[Scenes.Interval]) with { Events = 0 }));

    /// <summary>An insert takes the next key and a delete the oldest. The other simulations choose their own keys.</summary>
    private Step WithRow(Step step)
    {
        var needsKeys = World is Checking.World or ShardWorld;
        var row = step.Act == Act.Delete ? _deletes : _inserts;
        _inserts += step.Act is Act.Insert or Act.InsertAtOldServer ? step.Count : 0;
        _deletes += step.Act == Act.Delete ? step.Count : 0;
        return step.Act switch
        {
            Act.Search => step with { Variant = _moves * HnswWorld.Searches.Length }, // A new query, always of the plain kind.
            Act.Insert or Act.InsertAtOldServer or Act.Delete when needsKeys =>
                step with { Key = new((char)('a' + (row % Letters)), 1 + (row / Letters)), Variant = row },
            _ => step,
        };
    }
}
