using System.Runtime.InteropServices.JavaScript;
using System.Runtime.Versioning;
using MiniMilvus.Course.Replays;

namespace MiniMilvus.Course.Playground;

/// <summary>The entry point that worker.js calls.</summary>
[SupportedOSPlatform("browser")]
internal static partial class Program
{
    private static readonly Player s_player = new();

    public static void Main() { }

    [JSExport]
    public static string Open(string link) => Replay.ToJson(s_player.Open(link));
}
