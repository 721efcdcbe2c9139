using System.Collections.Frozen;
using System.Text;

namespace MiniMilvus.Rag.Reading;

/// <summary>
/// Latin letters with marks: put together from a letter and a mark that follows it (file names and PDFs have them apart), and without their
/// marks. The program runs without culture data, where <see cref="string.Normalize()"/> does nothing.
/// </summary>
internal static class Letters
{
    // Each mark with the letters that take it: bare, composed, bare, composed …
    private static readonly (char Mark, string Pairs)[] Marks =
    [
        ('\u0300', "AÀEÈIÌOÒUÙaàeèiìoòuù"),
        ('\u0301', "AÁEÉIÍOÓUÚYÝaáeéiíoóuúyýCĆcćLĹlĺNŃnńRŔrŕSŚsśZŹzź"),
        ('\u0302', "AÂEÊIÎOÔUÛaâeêiîoôuûCĈcĉGĜgĝHĤhĥJĴjĵSŜsŝWŴwŵYŶyŷ"),
        ('\u0303', "AÃNÑOÕaãnñoõIĨiĩUŨuũ"),
        ('\u0304', "AĀaāEĒeēIĪiīOŌoōUŪuū"),
        ('\u0306', "AĂaăEĔeĕGĞgğIĬiĭOŎoŏUŬuŭ"),
        ('\u0307', "CĊcċEĖeėGĠgġIİZŻzż"),
        ('\u0308', "AÄEËIÏOÖUÜaäeëiïoöuüyÿYŸ"),
        ('\u030A', "AÅaåUŮuů"),
        ('\u030B', "OŐoőUŰuű"),
        ('\u030C', "CČcčDĎdďEĚeěLĽlľNŇnňRŘrřSŠsšTŤtťZŽzžAǍaǎIǏiǐOǑoǒUǓuǔ"),
        ('\u0326', "SȘsșTȚtț"),
        ('\u0327', "CÇcçGĢgģKĶkķLĻlļNŅnņRŖrŗSŞsşTŢtţ"),
        ('\u0328', "AĄaąEĘeęIĮiįUŲuų"),
    ];

    private static readonly FrozenDictionary<(char Letter, char Mark), char> Composed = Marks
        .SelectMany(m => m.Pairs.Chunk(2).Select(pair => (Key: (pair[0], m.Mark), Letter: pair[1])))
        .ToFrozenDictionary(p => p.Key, p => p.Letter);

    private static readonly FrozenDictionary<char, char> Bare = Composed.ToFrozenDictionary(p => p.Value, p => p.Key.Letter);

    /// <summary>Appends a character, joined to the letter before it where it is that letter's mark.</summary>
    public static void AppendComposed(this StringBuilder text, char next)
    {
        if (!char.IsAscii(next) && text.Length > 0 && Composed.TryGetValue((text[^1], next), out var letter))
        {
            text[^1] = letter;
            return;
        }
        text.Append(next);
    }

    /// <summary>In lower case and without marks; a text keeps its length.</summary>
    public static char Fold(char letter)
    {
        var lower = char.ToLowerInvariant(letter);
        return lower < 0x80 ? lower : Bare.GetValueOrDefault(lower, lower);
    }

    public static string Fold(string text) => string.Create(text.Length, text, static (folded, source) =>
    {
        for (var i = 0; i < folded.Length; i++)
        {
            folded[i] = Fold(source[i]);
        }
    });
}
