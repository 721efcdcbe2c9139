using System.Globalization;

namespace MiniMilvus.Course.Playground;

/// <summary>All the input of a run, as the link states it: <c>scene=1&amp;off=sync&amp;run=insert,cut</c>.</summary>
internal sealed record Script(Scene Scene, Switch[] Off, Move[] Moves)
{
    public const int MovesMax = 100, LengthMax = 2_500;

    /// <exception cref="FormatException">The message never quotes the link, so a link cannot put its own words on the page.</exception>
    public static Script Parse(string link)
    {
        if (link.Length > LengthMax)
        {
            throw new FormatException("it is too long");
        }

        var fields = new Dictionary<string, string>();
        foreach (var field in Uri.UnescapeDataString(link).Split('&', StringSplitOptions.RemoveEmptyEntries))
        {
            if (field.Split('=') is not [("scene" or "off" or "run") and var name, var value] || !fields.TryAdd(name, value))
            {
                throw new FormatException("it has an unknown or repeated field");
            }
        }

        var scene = Array.Find(Scenes.All, s => $"{s.Number}" == fields.GetValueOrDefault("scene", "1"))
            ?? throw new FormatException($"the scenes are numbered from 1 to {Scenes.All.Length}");
        var off = Array.FindAll(scene.Switches, s => List("off").Contains(s.Id));
        return off.Length != List("off").Length ? throw new FormatException("it has an unknown or repeated switch")
            : List("run").Length > MovesMax ? throw new FormatException($"it has more than {MovesMax} actions")
            : new(scene, off, Array.ConvertAll(List("run"), text => Move.Parse(scene, text)));

        string[] List(string name) => fields.GetValueOrDefault(name, "").Split(',', StringSplitOptions.RemoveEmptyEntries);
    }

    /// <summary>The script after a <see cref="Hint"/> has been followed.</summary>
    public Script After(string action) => Array.Exists(Scene.Switches, s => s.Id == action)
        ? this with { Off = Array.FindAll(Scene.Switches, s => Off.Contains(s) != (s.Id == action)) }
        : this with { Moves = [.. Moves, Move.Parse(Scene, action)] };
}

/// <summary>
/// One use of a control: <c>insert</c>, <c>insert:20:75</c> at a point, <c>~insert</c> without advancing time, or <c>rate:30</c> for a
/// slider.
/// </summary>
internal sealed record Move(string Text, Control Control, bool IsManual, System.Numerics.Vector2? Point, int Value = 0)
{
    public static Move Parse(Scene scene, string text)
    {
        var isManual = text.StartsWith('~');
        var words = text[(isManual ? 1 : 0)..].Split(':');
        return (Array.Find(scene.Controls, c => c.Id == words[0]), words) switch
        {
            ({ Values: null } control, [_]) => new(text, control, isManual, null),
            ({ Values: { } values } control, [_, var word]) when Array.Find(values, v => $"{v}" == word) is > 0 and var value =>
                new(text, control, isManual, null, value),
            ({ TakesPoint: true } control, [_, var x, var y]) => new(text, control, isManual, new(Coordinate(x), Coordinate(y))),
            _ => throw new FormatException("it has an action that this scene does not offer"),
        };
    }

    private static int Coordinate(string text) =>
        int.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var value) && value <= 100
            ? value
            : throw new FormatException("a coordinate is not a whole number from 0 to 100");
}
