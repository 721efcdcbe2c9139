using MiniMilvus.Course.Checking;
using MiniMilvus.Course.Replays;

namespace MiniMilvus.Course.Playground;

/// <summary>Turns a link into what the page shows. A link that extends the previous one continues its run.</summary>
internal sealed class Player
{
    private Script? _script;
    private Session _session = null!;

    public View Open(string link)
    {
        Script script;
        try
        {
            script = Script.Parse(link);
        }
        catch (FormatException e)
        {
            return Open("") with { Error = $"This link cannot be opened: {e.Message}. Here is the first scene instead." };
        }

        return Open(script);
    }

    public View Open(Script script)
    {
        var (scene, off, moves) = script;
        var previous = _script?.Scene == scene && _script.Off.SequenceEqual(off) ? _script.Moves : null;
        var continues = previous is not null && moves.Take(previous.Length).SequenceEqual(previous);
        var isUndo = previous is not null && previous.Take(moves.Length).SequenceEqual(moves);
        var kept = continues || isUndo ? _session.World.Trace.Count : 0;
        (_script, _session) = (script, continues ? _session : new(scene, off));
        Array.ForEach(continues ? moves[previous!.Length..] : moves, _session.Play);

        var replay = _session.World.Trace.ToReplay(_session.World.Chapter.Title);
        var added = replay with { Steps = [.. replay.Steps.Skip(kept)], Verdict = _session.HasBrokenRule ? replay.Verdict : null };
        var now = _session.World is World { IsOver: false } world ? world.Draw("", "") : null;
        return new(
            scene.Number, $"../course/Chapters/{scene.Number}-{scene.Page}.html", [.. Chapter.All.Select(chapter => chapter.Title)],
            [.. scene.Switches.Select(s => new SwitchView(s.Id, s.Consequence, off.Contains(s)))], [.. scene.Controls.Select(Show)],
            [.. moves.Select(move => move.Text)], scene.Guide, HintFor(script),
            Math.Min(kept, replay.Steps.Count), added, now, _session.Notice);
    }

    /// <summary>The reader may choose other points, or click to search more often, and still follow the guide.</summary>
    private static int? HintFor(Script script)
    {
        var (guided, place) = (script with { Off = [], Moves = [] }, default(int?));
        foreach (var (index, hint) in script.Scene.Guide.Index())
        {
            place = guided.Off.SequenceEqual(script.Off) && Follows(script.Moves, guided.Moves) ? index : place;
            guided = hint.Action is null ? guided : guided.After(hint.Action);
        }

        return place;
    }

    private static bool Follows(ReadOnlySpan<Move> moves, ReadOnlySpan<Move> guided) => moves switch
    {
        [] => guided.IsEmpty,
        [var move, .. var rest] when guided is [var next, ..] && move with { Text = next.Text, Point = next.Point } == next =>
            Follows(rest, guided[1..]),
        [var move, .. var rest] => move is { Control.Step.Act: Act.Search, Point: not null } && Follows(rest, guided),
    };

    private ControlView Show(Control control) => new(
        control.Id, _session.IsActive(control) ? control.Opposite!.Value.Label : control.Label, control.Group, control.TakesPoint,
        _session.IsActive(control), _session.Allows(control), control.Values, _session.ValueOf(control));
}

/// <param name="Hint">The reader's place in the guide, or null after leaving it.</param>
/// <param name="Kept">The number of steps that the page already has. The replay has only those that follow.</param>
/// <param name="Now">The current state. In chapters 1 to 8, replies change it without adding a step.</param>
internal sealed record View(
    int Scene, string Page, string[] Titles, SwitchView[] Switches, ControlView[] Controls, string[] Moves, Hint[] Guide, int? Hint,
    int Kept, Replay Replay, ReplayStep? Now, string? Notice, string? Error = null);

internal sealed record SwitchView(string Id, string Consequence, bool IsOff);

internal sealed record ControlView(
    string Id, string Label, string Group, bool TakesPoint, bool IsActive, bool IsAllowed, int[]? Values, int? Value);
