using System.Text.Json;
using System.Text.Json.Serialization;

namespace MiniMilvus.Course.Replays;

/// <summary>A run that a browser can step through. The course's checker and the engine's scripts both write these.</summary>
/// <param name="Nodes">All nodes of the run, in the order in which they are shown.</param>
/// <param name="Verdict">Null if no rule was broken.</param>
internal sealed record Replay(string Title, IReadOnlyList<string> Nodes, IReadOnlyList<ReplayStep> Steps, ReplayVerdict? Verdict)
{
    private static readonly JsonSerializerOptions s_json = new(JsonSerializerDefaults.Web)
    {
        DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull,
        Converters = { new JsonStringEnumConverter(JsonNamingPolicy.CamelCase) },
    };

    /// <summary>A replay, a step or a list of steps, as renderer.js reads it.</summary>
    public static string ToJson<T>(T value) => JsonSerializer.Serialize(value, s_json);

    /// <summary>One self-contained page. The serializer escapes angle brackets, so no text can end the script element.</summary>
    public string ToHtml() => Resource("replay.html")
        .Replace("{{renderer.css}}", Resource("renderer.css"), StringComparison.Ordinal)
        .Replace("{{renderer.js}}", Resource("renderer.js"), StringComparison.Ordinal)
        .Replace("{{replay}}", ToJson(this), StringComparison.Ordinal);

    private static string Resource(string name)
    {
        using var reader = new StreamReader(typeof(Replay).Assembly.GetManifestResourceStream(name)!);
        return reader.ReadToEnd();
    }
}

/// <param name="Step">The index of the step that broke the rule.</param>
internal sealed record ReplayVerdict(int Step, string Rule, string RuleText, string Explanation);

/// <summary>One thing that a node did, and the state of the system afterwards.</summary>
/// <param name="States">The nodes that exist at this step.</param>
internal sealed record ReplayStep(
    string Node, string Text, IReadOnlyList<LogCell> Log, IReadOnlyList<NodeState> States, IReadOnlyList<InFlight> InFlight)
{
    /// <summary>An injected crash, pause, delay or loss.</summary>
    public bool IsFault { get; init; }

    /// <summary>Commentary, such as the comment above a script's step.</summary>
    public string? Note { get; init; }

    /// <summary>What the step printed. The list of steps shows its first line.</summary>
    public string? Output { get; init; }

    public IReadOnlyList<Panel>? Panels { get; init; }
}

/// <param name="Id">Short and unique, such as "t5".</param>
internal sealed record LogCell(string Id, string Text, CellKind Kind, CellState State)
{
    /// <summary>The name of the cell's log, if the run has several.</summary>
    public string? Log { get; init; }

    /// <summary>The client was told that this write succeeded.</summary>
    public bool IsAcknowledged { get; init; }
}

/// <param name="Status">A few words, such as "epoch 2" or "paused".</param>
/// <param name="At">The id of the last log cell that the node has reached, if it has a position.</param>
internal sealed record NodeState(string Node, string Status, string? At, bool IsDown)
{
    /// <summary>The ids of the cells that the node has, if these are not simply all cells up to <see cref="At"/>.</summary>
    public IReadOnlyList<string>? Has { get; init; }

    /// <summary>The node keeps its memory and may continue. This overrides <see cref="IsDown"/>.</summary>
    public bool IsPaused { get; init; }
}

internal sealed record InFlight(string From, string To, string Text, Delivery Delivery = Delivery.Moving);

internal enum Delivery
{
    Moving,
    Arrived,

    /// <summary>Held back by a stalled link or a paused node.</summary>
    Stalled,
    Lost,
}

internal enum CellKind
{
    Insert,
    Delete,
    Tick,
    Other,
}

internal enum CellState
{
    Pending,
    Durable,
    Lost,
    Truncated,
}
