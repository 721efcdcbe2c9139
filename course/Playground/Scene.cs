using MiniMilvus.Course.Checking;

namespace MiniMilvus.Course.Playground;

/// <summary>What the reader can do in a chapter's simulation.</summary>
/// <param name="Page">The chapter's file name, without its number.</param>
internal sealed record Scene(int Number, string Page, Switch[] Switches, Control[] Controls, Hint[] Guide)
{
    public Control[] Controls { get; } = [.. Controls, Control.OneStep, Control.Continue, Control.FinalCheck];

    /// <summary>Played before the reader takes over.</summary>
    public Step[] Setup { get; init; } = [];

    /// <summary>The interpreter draws every row at every step.</summary>
    public int RowsMax { get; init; } = 600;
}

/// <param name="Action">A move or the id of a switch. Null in the last hint.</param>
internal sealed record Hint(string? Action, string Text);

/// <param name="Id">Part of links, so it must not change.</param>
internal sealed record Control(string Id, string Label, string Group, Step Step)
{
    /// <summary>No simulation acts on this step, so it only lets time pass.</summary>
    private static readonly Step s_idle = new(Act.FirstStart);

    public static readonly Control OneStep = new("step", "One step", "Time", s_idle), Continue = new("go", "Continue", "Time", s_idle);
    public static readonly Control FinalCheck = new("check", "Heal and check", "Time", s_idle);

    public bool TakesPoint { get; init; }

    /// <summary>The positions of a slider. Its label is their unit.</summary>
    public int[]? Values { get; init; }

    /// <summary>What every second use does instead, such as ending a stall.</summary>
    public (string Label, Act Act)? Opposite { get; init; }
}
