using MiniMilvus.Course.Replays;

namespace MiniMilvus.Course.Checking;

/// <summary>Who did what, with the state after each step. It ends at the step that breaks a rule.</summary>
/// <param name="isEnabled">Only the run that is shown is traced; a seed replays it.</param>
internal sealed class Trace(Simulation world, Progress progress, bool isEnabled)
{
    /// <summary>Bounds for code that writes in an endless loop.</summary>
    private const int StepsMax = 2_000, BlocksMax = 200_000;
    private const string FaultNode = "fault";
    private readonly List<ReplayStep> _steps = [];
    private int _blocks;

    public bool IsEnabled => isEnabled;

    public int Count => _steps.Count;

    /// <summary>Set while a world runs many steps that it then sums up in one.</summary>
    public bool IsMuted { get; set; }

    public void Clear() => _steps.Clear();

    public void Fault(string text) => Add(FaultNode, text, isFault: true);

    /// <param name="arrived">The message whose arrival this step is.</param>
    public void Add(string node, string text, bool isFault = false, InFlight? arrived = null)
    {
        progress.LastStep = text;
        var isRepeat = _steps.Count > 1 && _steps.TakeLast(2).All(step => step.Text == text);
        if (isEnabled && !IsMuted && world.Failure is null && !isRepeat && !IsHousekeeping(text) && _steps.Count < StepsMax)
        {
            var step = _blocks < BlocksMax ? world.Draw(node, text) : new(node, text, [], [], []) { Note = "There is too much to draw." };
            _blocks += step.Panels?.SelectMany(panel => panel.Strips).Sum(strip => 1 + strip.Blocks.Count) ?? 0;
            var messages = arrived is null ? step.InFlight : [arrived with { Delivery = Delivery.Arrived }, .. step.InFlight];
            _steps.Add(step with { IsFault = isFault, InFlight = messages });
        }
    }

    /// <summary>The messages on the chapter's own links, and those that a fault has hit on any link.</summary>
    public IEnumerable<InFlight> InFlight() =>
        from e in world.Scheduler.Pending
        where e.Message is not null
        let isLost = e.Message!.Delivery == Delivery.Lost
        where isLost || e.Link is not { } link || world.Chapter.Shown.Contains(link) || world.Scheduler.Held.Contains(link)
        select isLost || world.Scheduler.Runnable.Contains(e) ? e.Message! : e.Message! with { Delivery = Delivery.Stalled };

    public Replay ToReplay(string title) => new(
        title,
        [
            .. _steps.SelectMany(s => s.States.Select(n => n.Node).Concat(s.InFlight.SelectMany(m => new[] { m.From, m.To })))
                .Prepend("client").Distinct(),
        ],
        _steps,
        world.Failure is { } failure ? new(_steps.Count - 1, failure.Rule, Rules.Texts[failure.Rule], failure.Explanation) : null);

    /// <summary>From chapter 6 on, the syncs and file creation of chapter 1's recovery would bury the steps that matter.</summary>
    private bool IsHousekeeping(string text) => world.Chapter.Number >= 6 && text.Split(' ') switch
    {
        ["syncs", "the", "directory"] => true,
        ["creates", var file] => char.IsDigit(file.LastOrDefault()),
        ["syncs", var file] => _steps.LastOrDefault()?.Text.StartsWith($"reads {file}:", StringComparison.Ordinal) == true,
        _ => false,
    };
}
