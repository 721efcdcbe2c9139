using OxyPlot;

namespace MiniMilvus.Experiments;

/// <summary>
/// The colors, dash patterns and marker shapes of one figure. The hues follow the color-blind-safe palettes of Okabe and Ito and of Tol,
/// adjusted for contrast. Marker shapes vary with the color, so that lines can also be told apart in gray.
/// </summary>
internal sealed class Palette(IReadOnlyList<Mark> marks)
{
    /// <summary>The color key of crashes.</summary>
    public const string Alarm = "alarm";

    private static readonly (string Light, string Dark)[] Neutrals =
        [("#ffffff", "#1b1f24"), ("#1d2126", "#e7e5e0"), ("#5f6773", "#9aa2ae"), ("#e9e7e2", "#2f353d"), ("#b3261e", "#f28b7d")];

    /// <summary>The first seven belong to <see cref="Backends.All"/>.</summary>
    private static readonly (string Light, string Dark)[] Hues =
    [
        ("#0067a8", "#56a8f0"), ("#009e73", "#3cc9a0"), ("#d55e00", "#f58a3c"), ("#c1629b", "#e79bc8"), ("#4d5560", "#c3c9d2"),
        ("#b58b00", "#ecd550"), ("#332288", "#8878f0"), ("#3d9bd1", "#a5e0f7"), ("#882255", "#d1537e"), ("#5c6b1f", "#8fa343"),
    ];

    private static readonly int[] HueOrder = [0, 2, 1, 3, 5, 6, 7, 8, 4, 9];
    private static readonly double[]?[] Patterns = [null, [4, 2.5], [1, 1.8], [6, 2, 1, 2], [9, 3], [4, 2, 1, 2, 1, 2]];
    private static readonly byte[] Opacities = [255, 130, 50, 190, 90, 10];
    private static readonly MarkerType[] Shapes = [MarkerType.Circle, MarkerType.Square, MarkerType.Triangle, MarkerType.Diamond];

    private readonly List<string> _dashes = [.. marks.Where(m => m is not Events).Select(m => m.Dash).Distinct()];
    private readonly List<string> _keys = [.. marks.Select(m => m.Color).Distinct().Except([.. Backends.All, "", Alarm])];
    private readonly int[] _free = [.. HueOrder.Where(hue => !marks.Any(m => Array.IndexOf(Backends.All, m.Color) == hue))];

    public static OxyColor Paper { get; } = OxyColor.Parse(Neutrals[0].Light);

    public static OxyColor Ink { get; } = OxyColor.Parse(Neutrals[1].Light);

    public static OxyColor Soft { get; } = OxyColor.Parse(Neutrals[2].Light);

    public static OxyColor Grid { get; } = OxyColor.Parse(Neutrals[3].Light);

    /// <summary>Overrides the light colors, which are attributes so that printers and tools without CSS use them.</summary>
    public static string DarkStyle(string svg) => "@media screen and (prefers-color-scheme:dark){" + string.Concat(
        from color in Neutrals.Concat(Hues)
        from property in (string[])["fill", "stroke"]
        where svg.Contains($"{property}=\"{color.Light}\"", StringComparison.Ordinal)
        select $"[{property}=\"{color.Light}\"]{{{property}:{color.Dark}}}") + "}";

    public OxyColor Color(Mark mark) =>
        mark.Color.Length == 0 ? Soft : OxyColor.Parse((mark.Color == Alarm ? Neutrals[4] : Hues[Hue(mark)]).Light);

    public double[]? Dashes(Mark mark) => Patterns[Dash(mark)];

    public MarkerType Shape(Mark mark) => mark.Color == Alarm ? MarkerType.Diamond : Shapes[(Hue(mark) + (Dash(mark) / 2)) % Shapes.Length];

    /// <summary>Bars and markers have no dash pattern: bars become paler instead, and markers hollow.</summary>
    public OxyColor Fill(Mark mark) => mark is Bands ? OxyColor.FromAColor(26, Color(mark))
        : mark is Bars ? OxyColor.FromAColor(Opacities[Dash(mark)], Color(mark)) : Dash(mark) % 2 == 0 ? Color(mark) : Paper;

    private int Dash(Mark mark) => Math.Max(0, _dashes.IndexOf(mark.Dash)) % Patterns.Length;

    private int Hue(Mark mark) =>
        _keys.IndexOf(mark.Color) is >= 0 and var key ? _free[key % _free.Length] : Math.Max(0, Array.IndexOf(Backends.All, mark.Color));
}
