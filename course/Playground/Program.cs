using System.Runtime.InteropServices.JavaScript;
using System.Runtime.Versioning;
using MiniMilvus.Course.Replays;

namespace MiniMilvus.Course.Playground;

/// <summary>The entry points that worker.js calls, for the playground and for the front page.</summary>
[SupportedOSPlatform("browser")]
internal static partial class Program
{
    private static readonly Player s_player = new();
    private static Pipeline? s_pipeline;

    public static void Main() { }

    [JSExport]
    public static string Open(string link) => Replay.ToJson(s_player.Open(link));

    [JSExport]
    public static string Advance(int milliseconds, int x, int y, bool scansTail, bool cutsPower)
    {
        s_pipeline ??= new(new(x, y));
        if (cutsPower)
        {
            s_pipeline.CutPower();
        }

        return Replay.ToJson(s_pipeline.Advance(milliseconds, new(x, y), scansTail));
    }
}
